# These objects define the loop, the clocks, ZooKeeper's client and Kafka's, so the linker omits the real ones.
fake_zk_files = files('events.c', 'fake_zk.c', 'fake_zk_tree.c', 'stepped_loop.c', '../search.c')
virtual_time_args = []
foreach name : ['slog_level_now', 'slog_emit', 'getrandom', 'metrics_register', 'metrics_unregister']
    virtual_time_args += '-Wl,--wrap=' + name
endforeach

unused_args = []
foreach name : ['disk_probe_free', 'disk_probe_new', 'disk_probe_state', 'disk_probe_stop', 'disk_probe_tick',
                'listener_probe_result', 'listener_probe_start', 'log_manager_dir_failed', 'log_manager_dir_space',
                'mirror_lock', 'mirror_purge', 'mirror_unlock']
    unused_args += ['-Wl,--wrap=' + name, '-Wl,--defsym=__wrap_@0@=not_simulated'.format(name)]
endforeach

exe = executable('test_sim_controller', fake_zk_files,
    files('broker.c', 'control.c', 'failover.c', 'fake_host.c', 'faults.c', 'hook.c', 'judge.c', 'lanes.c', 'network.c',
          'operations.c', 'plan.c', 'replicas.c', 'schedule.c', 'stops.c', 'test_controller.c', '../client.c'),
    link_args: virtual_time_args + unused_args,
    dependencies: [sidecar_dep, controller_dep, health_dep, replica_dep, cmocka_dep])
test('sim/controller', exe, suite: 'sim', protocol: 'exitcode', timeout: 600,
    env: ['STEPDOWN_SIM_RUNS=' + (sanitized ? '300' : '2000')])

test('zk/contract-fake',
    executable('test_zk_contract_fake', fake_zk_files, 'test_zk_contract.c', 'zk_contract_fake.c',
        link_args: virtual_time_args, dependencies: [zk_dep, cmocka_dep]),
    suite: 'unit', protocol: 'exitcode')
test('zk/contract-real',
    executable('test_zk_contract_real', 'test_zk_contract.c', 'zk_contract_real.c', dependencies: zk_fixture_dep),
    args: [meson.current_source_dir() / '../../support/zookeeper'], suite: 'unit', protocol: 'exitcode', timeout: 120)
