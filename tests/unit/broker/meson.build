foreach name, wrapped : {
    'blocking': [],
    'config': [],
    'controller_link': [],
    'descriptors_core': [],
    'health_core': [],
    'isolation_core': [],
    'quota_core': [],
    'reserve_core': [],
    'security': [],
    'session_core': [],
    'settings': [],
    'znode_health': [],
}
    link_args = []
    foreach function : wrapped
        link_args += '-Wl,--wrap=' + function
    endforeach
    exe = executable('test_broker_' + name, 'test_' + name + '.c', dependencies: [broker_dep, cmocka_dep], link_args: link_args)
    test('broker/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach
