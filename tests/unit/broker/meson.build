foreach name : [
    'blocking',
    'clock_check_core',
    'config',
    'controller_link',
    'descriptors_core',
    'health_core',
    'isolation_core',
    'quota_core',
    'recent_core',
    'remembered_core',
    'reserve_core',
    'security',
    'session_core',
    'settings',
    'turn_away',
    'znode_health',
]
    exe = executable('test_broker_' + name, 'test_' + name + '.c', dependencies: [broker_dep, cmocka_dep])
    test('broker/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach

link_args = []
foreach function : ['loop_call', 'loop_thread_join', 'loop_thread_start', 'zk_admin_children', 'zk_admin_get',
    'zk_admin_create_parents', 'zk_admin_get_all', 'zk_admin_multi', 'zk_admin_sync', 'zk_children',
    'zk_exists', 'zk_is_connected']
    link_args += '-Wl,--wrap=' + function
endforeach
exe = executable('test_broker_mirror', 'test_mirror.c', 'fake_zookeeper.c', dependencies: [broker_dep, cmocka_dep],
    link_args: link_args)
test('broker/mirror', exe, suite: 'unit', protocol: 'exitcode')
