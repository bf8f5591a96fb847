crash_lib = static_library('crash', files('liveness_socket.c', 'session_end.c', 'session_file.c', 'crash_failover.c'),
    include_directories: inc, dependencies: [zk_dep])
crash_dep = declare_dependency(link_with: crash_lib, dependencies: [zk_dep])
