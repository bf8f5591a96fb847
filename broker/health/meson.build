health_lib = static_library('health', files(
        'health_reports.c',
        'disk_probe.c',
        'health_core.c',
        'isolation_core.c',
        'monitor.c',
        'peer_probes.c',
        'reserve_core.c',
    ), include_directories: inc, dependencies: [base_dep, wire_dep, client_dep, zk_dep, log_dep, threads_dep])
health_dep = declare_dependency(link_with: health_lib, include_directories: inc,
    dependencies: [base_dep, wire_dep, client_dep, zk_dep, log_dep, threads_dep])
