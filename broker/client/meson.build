client_lib = static_library('client', files(
        'command_config.c', 'kclient.c', 'kclient_call.c', 'kclient_conn.c', 'kclient_io.c', 'kpool.c', 'login.c', 'resolve.c'),
    include_directories: inc, dependencies: [auth_dep, wire_dep, base_dep, threads_dep])
client_dep = declare_dependency(link_with: client_lib, dependencies: [auth_dep, wire_dep, base_dep, threads_dep], include_directories: inc)
