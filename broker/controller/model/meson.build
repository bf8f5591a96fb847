# The sidecar's Kafka driver applies the same safety rules, and links only these.
stop_check_lib = static_library('stop_check',
    files('demotion_core.c', 'host_stop_core.c', 'queue_core.c', 'return_core.c', 'ruling_core.c', 'ruling_json.c',
          'stop_check_core.c', 'stop_check_json.c'),
    include_directories: inc, dependencies: [base_dep, json_dep])
stop_check_dep = declare_dependency(link_with: stop_check_lib, dependencies: [base_dep, json_dep])
