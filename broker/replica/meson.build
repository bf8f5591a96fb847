replica_lib = static_library('replica', files(
        'erased_replicas.c', 'follower_report.c', 'follower_report_core.c', 'sighting_core.c', 'uncommitted_core.c',
        'link_core.c', 'links.c', 'write_window.c', 'write_window_core.c',
        'backlog.c', 'fetcher_threads.c', 'fetch_disk_wait.c', 'partition_load.c', 'last_records.c',
        'fetch_allowance.c', 'fetch_answer.c', 'fetch_session.c', 'fetch_session_cache.c', 'fetch_session_parts.c', 'fetcher.c', 'fetcher_lane.c',
        'fate_core.c', 'partition_fate.c', 'replica_fate.c', 'fetcher_range.c', 'fetcher_throttle.c', 'follower_core.c', 'fresh_copy_core.c', 'internal_host.c', 'internal_log.c', 'leader_core.c',
        'filling_core.c', 'metadata_answer.c', 'metadata_cache.c', 'partition.c', 'partition_ack.c',
        'partition_damage.c', 'partition_deletion.c', 'partition_fetch.c', 'partition_follow.c', 'partition_fresh_copy.c',
        'partition_isr.c', 'partition_table.c', 'purgatory.c', 'read_replica_core.c', 'repair_core.c', 'repairer.c',
        'replica_cleaner.c', 'replica_control.c', 'replica_delete_records.c',
        'replica_dirs.c', 'replica_fetch.c', 'replica_flush.c', 'replica_hints.c', 'replica_isr.c',
        'replica_manager.c', 'replica_map.c', 'replica_metrics.c', 'replica_offsets.c', 'replica_produce.c',
        'replica_producers.c', 'replica_starts.c', 'replica_txn.c', 'stale.c', 'throttle.c', 'throttle_core.c', 'transfer_core.c',
        'failover_core.c', 'metadata_failover.c', 'verifier.c',
    ), include_directories: inc, dependencies: [base_dep, wire_dep, client_dep, log_dep, stop_dep])
replica_dep = declare_dependency(link_with: replica_lib, include_directories: inc,
    dependencies: [base_dep, wire_dep, client_dep, log_dep, stop_dep, threads_dep])
