# The sidecar's Kafka driver applies the same safety rules, and links only these.
stop_check_lib = static_library('stop_check', files('demotion_core.c', 'stop_check_core.c', 'stop_check_json.c'),
    include_directories: inc, dependencies: [stop_dep])
stop_check_dep = declare_dependency(link_with: stop_check_lib, dependencies: [stop_dep])
