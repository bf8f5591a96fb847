foreach name : ['failover_core', 'fate_core', 'fetch_allowance', 'fetch_share_core', 'leader_core', 'link_core', 'follower_core', 'follower_report_core', 'fresh_copy_core', 'partition_table', 'purgatory', 'metadata_cache', 'sighting_core', 'throttle_core', 'transfer_core', 'uncommitted_core', 'uncopied', 'write_window_core']
    exe = executable('test_' + name, 'test_@0@.c'.format(name), dependencies: [replica_dep, cmocka_dep])
    test('replica/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach

replica_testing = static_library('replica_testing', 'replica_testing.c', dependencies: [replica_dep, cmocka_dep])
replica_testing_dep = declare_dependency(link_with: replica_testing, dependencies: [replica_dep, cmocka_dep])

foreach name : ['delete_records', 'fetch_session', 'partition', 'replica_limits', 'replica_manager', 'replica_races', 'replica_serve', 'suspect_batch', 'throttle']
    exe = executable('test_' + name, 'test_@0@.c'.format(name), dependencies: replica_testing_dep)
    test('replica/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach

exe = executable('test_fetcher', 'test_fetcher.c', 'replica_pair.c', dependencies: [replica_testing_dep, net_dep],
    link_args: '-Wl,--wrap=loop_add_timer')
test('replica/fetcher', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_follower_sync', 'test_follower_sync.c', 'replica_pair.c',
    dependencies: [replica_testing_dep, net_dep], link_args: '-Wl,--wrap=fs_sync_dir')
test('replica/follower_sync', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_flush', 'test_flush.c', dependencies: replica_testing_dep,
    link_args: ['-Wl,--wrap=fdatasync', '-Wl,--wrap=mkdir', '-Wl,--wrap=pread64', '-Wl,--wrap=pwrite64',
                '-Wl,--wrap=log_compaction_step'])
test('replica/flush', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_replica_isr', 'test_replica_isr.c', dependencies: replica_testing_dep,
    link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc'])
test('replica/replica_isr', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_replica_histories', 'test_replica_histories.c', 'replica_pair.c', dependencies: [replica_testing_dep, net_dep],
    link_args: ['-Wl,--wrap=pwrite64', '-Wl,--wrap=write', '-Wl,--wrap=rename'])
test('replica/histories', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_fetcher_throttle', 'test_fetcher_throttle.c', 'replica_pair.c',
    dependencies: [replica_testing_dep, net_dep])
test('replica/fetcher_throttle', exe, suite: 'unit', protocol: 'exitcode')
