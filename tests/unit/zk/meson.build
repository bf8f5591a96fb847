# Each of these starts a ZooKeeper of its own on a free port.
zk_test_deps = [zk_dep, cmocka_dep, zookeeper_dep, threads_dep]
zk_fixture = static_library('zk_fixture', 'zk_fixture.c', 'zk_proxy.c', dependencies: zk_test_deps)
zk_fixture_dep = declare_dependency(link_with: zk_fixture, dependencies: zk_test_deps)
foreach name, link_args : {'zk': [], 'session': [], 'registration': '-Wl,--wrap=zk_delay', 'producer_ids': []}
    test('zk/' + name,
        executable('test_' + name, 'test_' + name + '.c', dependencies: zk_fixture_dep, link_args: link_args),
        args: [meson.current_source_dir() / '../../support/zookeeper'],
        suite: 'unit', protocol: 'exitcode', timeout: 120)
endforeach
test('zk/znode', executable('test_znode', 'test_znode.c', dependencies: zk_test_deps), suite: 'unit', protocol: 'exitcode')
test('zk/znode-drains', executable('test_znode_drains', 'test_znode_drains.c', dependencies: zk_test_deps),
    suite: 'unit', protocol: 'exitcode')
test('zk/hosts', executable('test_hosts', 'test_hosts.c', dependencies: zk_test_deps), suite: 'unit', protocol: 'exitcode')
test('zk/session-file', executable('test_session_file', 'test_session_file.c', dependencies: [crash_dep, cmocka_dep]),
    suite: 'unit', protocol: 'exitcode')
