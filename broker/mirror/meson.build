mirror_sources = files('effective_core.c', 'feed_core.c', 'mirror_core.c')
if zookeeper_dep.found()
    mirror_sources += files('mirror.c', 'reader.c', 'subscription.c', 'upkeep.c')
endif
mirror_deps = [zk_dep, auth_dep]
mirror_lib = static_library('mirror', mirror_sources, include_directories: inc, dependencies: mirror_deps)
mirror_dep = declare_dependency(link_with: mirror_lib, include_directories: inc, dependencies: mirror_deps)
