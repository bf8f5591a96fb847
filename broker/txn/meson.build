txn_lib = static_library('txn', files(
        'coordinator.c',
        'links.c',
        'markers.c',
        'orphan_core.c',
        'orphans.c',
        'partitions_core.c',
        'requests_core.c',
        'shard_core.c',
        'txn_metrics.c',
        'verification.c',
    ), include_directories: inc, dependencies: [replica_dep, client_dep])
txn_dep = declare_dependency(link_with: txn_lib, dependencies: [replica_dep, client_dep])
