api_lib = static_library('api', files('api.c', 'api_versions.c', 'auto_create.c', 'cluster.c', 'config_resources.c', 'configs.c', 'control.c', 'coordinator.c', 'data.c',
    'endpoints.c', 'filters.c', 'groups.c', 'guards.c', 'handlers.c', 'markers.c', 'metadata.c',
    'replicas.c', 'rights_check.c', 'security.c', 'session.c', 'surveys.c',
    'throttle.c', 'to_controller.c', 'tools.c', 'topic_pages.c', 'trace.c', 'transactions.c', 'txn_admin.c', 'txn_offsets.c', 'txn_produce.c',
    'remedy/attempts.c', 'remedy/client_library_core.c', 'remedy/failover_wait.c', 'remedy/fetches.c', 'remedy/forward.c',
    'remedy/forward_core.c', 'remedy/lookups.c', 'remedy/relay.c', 'remedy/remedy.c', 'remedy/strays.c', 'remedy/table_core.c'),
    include_directories: inc, dependencies: [base_dep, wire_dep, net_dep, replica_dep, group_dep, txn_dep, security_dep, principal_dep, controller_dep])
api_dep = declare_dependency(link_with: api_lib, include_directories: inc,
    dependencies: [base_dep, wire_dep, net_dep, replica_dep, group_dep, txn_dep, security_dep, principal_dep, controller_dep])
