api_lib = static_library('api', files('api.c', 'api_versions.c', 'auto_create.c', 'cluster.c', 'configs.c', 'control.c', 'coordinator.c', 'data.c', 'groups.c',
    'metadata.c', 'strays.c', 'tools.c', 'trace.c'), include_directories: inc, dependencies: [base_dep, wire_dep, net_dep, replica_dep, group_dep, controller_dep])
api_dep = declare_dependency(link_with: api_lib, include_directories: inc,
    dependencies: [base_dep, wire_dep, net_dep, replica_dep, group_dep, controller_dep])
