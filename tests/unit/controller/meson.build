foreach name : ['assignment_core', 'election_core', 'history_core', 'recovery_core', 'relapse_core', 'isr_core', 'move_core', 'drain_core', 'slot_core', 'config_core', 'stop_check_core', 'ruling_core', 'outcome_core', 'standing_core', 'successor_core', 'tail_core', 'needed_replica', 'shutdown_copy_core', 'estimate_core', 'context', 'state']
    test('controller/' + name,
        executable('test_controller_' + name, 'test_' + name + '.c', dependencies: [controller_dep, cmocka_dep]),
        suite: 'unit', protocol: 'exitcode')
endforeach
test('controller/context_torture',
    executable('test_controller_context_torture', 'test_context_torture.c', include_directories: tree,
        link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'],
        dependencies: [controller_dep, cmocka_dep]),
    suite: 'unit', protocol: 'exitcode')
cluster_fixture = static_library('cluster_fixture', 'cluster_fixture.c', 'fake_broker.c', 'zk_faults.c',
    dependencies: [controller_dep, net_dep, zk_fixture_dep])
cluster_fixture_dep = declare_dependency(link_with: cluster_fixture, dependencies: [controller_dep, net_dep, zk_fixture_dep])

controller_wrap_args = []
foreach function : ['zk_multi', 'zk_children', 'zk_lease_valid', 'kclient_request', 'slot_clock', 'voice_check', 'writer_pace_open']
    controller_wrap_args += '-Wl,--wrap=' + function
endforeach

# Each of these starts a ZooKeeper of its own on a free port.
foreach name : ['controller', 'drain', 'drain_history', 'foreign', 'health', 'in_flight', 'slot', 'telling', 'terms', 'tools', 'unreported']
    test('controller/' + name,
        executable('test_controller_' + name, 'test_' + name + '.c', dependencies: cluster_fixture_dep,
            link_args: controller_wrap_args),
        args: [meson.current_source_dir() / '../../support/zookeeper'],
        suite: ['unit', 'slow'], priority: 1, protocol: 'exitcode', timeout: 180)
endforeach
executable('bench_controller_scale', 'bench_scale.c', dependencies: cluster_fixture_dep, build_by_default: false)
