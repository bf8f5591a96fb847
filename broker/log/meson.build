log_lib = static_library('log', files(
        'cache_load.c', 'consumer_read.c', 'dir_readers.c', 'disk_queue.c', 'last_page.c', 'moved_batch.c',
        'newest_batch.c', 'page_cache.c', 'read_attempt.c', 'write_behind.c',
        'batch_cursor.c', 'checked_file.c', 'checkpoint.c', 'checkpoint_sum.c', 'codec_stream.c', 'compaction_core.c', 'compress.c', 'decompress.c', 'epoch_cache_core.c', 'file_cache.c', 'integrity_core.c', 'key_offsets_core.c', 'log_append.c', 'log_compaction.c', 'log_damage.c', 'log_dir.c', 'log_gaps.c', 'log_manager.c',
        'log_manager_checkpoints.c', 'log_manager_failure.c', 'log_manager_files.c', 'log_manager_inventory.c', 'log_manager_load.c', 'log_producers.c',
        'log_cut.c', 'log_purge.c', 'log_read.c', 'log_recovery.c', 'log_reindex.c', 'log_repair.c', 'log_retention.c', 'log_set_aside.c', 'log_timestamp.c', 'log_topic_id.c', 'log_transactions.c',
        'log_truncate.c', 'log_survey.c', 'log_txn_rebuild.c', 'partition_log.c', 'produced_core.c',
        'age_core.c', 'loan_check.c', 'log_start.c', 'segment_age.c',
        'producer_budget_core.c', 'producer_state_core.c', 'segment.c', 'segment_files.c', 'segment_lend.c', 'segment_verify.c', 'sparse_index.c', 'txn_index.c',
    ), include_directories: inc,
    dependencies: [base_dep, wire_dep, threads_dep, json_dep, zlib_dep, lz4_dep, zstd_dep, snappy_dep])
log_dep = declare_dependency(link_with: log_lib, include_directories: inc, dependencies: [base_dep, wire_dep, threads_dep, json_dep,
        zlib_dep, lz4_dep, zstd_dep, snappy_dep])
