backup_sources = files('backup_core.c', 'backup_store.c', 'content_core.c', 'leftover_core.c', 'lineage_core.c',
    'owner_core.c', 'recent_core.c')
if zookeeper_dep.found()
    backup_sources += files('file_writer.c', 'backup_updater.c')
endif
backup_deps = [security_dep, zk_dep, wire_dep]
backup_lib = static_library('backup', backup_sources, include_directories: inc, dependencies: backup_deps)
backup_dep = declare_dependency(link_with: backup_lib, include_directories: inc, dependencies: backup_deps)
