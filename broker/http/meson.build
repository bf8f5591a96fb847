http_lib = static_library('http', files(
        'http_connections.c', 'http_request.c', 'http_secrets.c', 'http_server.c', 'renewal.c', 'status_files.c',
    ), include_directories: inc,
    dependencies: [transport_dep, microhttpd_dep, json_dep, threads_dep])
http_dep = declare_dependency(link_with: http_lib, include_directories: inc,
    dependencies: [transport_dep, microhttpd_dep, json_dep])
