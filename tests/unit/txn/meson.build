exe = executable('test_txn_shard', 'test_shard.c', include_directories: tree, dependencies: [txn_dep, cmocka_dep],
    link_args: '-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc')
test('txn/shard', exe, suite: 'unit', protocol: 'exitcode')
test('txn/orphan_core', executable('test_txn_orphan_core', 'test_orphan_core.c', dependencies: [txn_dep, cmocka_dep]),
    suite: 'unit', protocol: 'exitcode')
