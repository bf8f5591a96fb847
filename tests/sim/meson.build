exe = executable('test_sim',
    ['test_sim.c', 'sim.c', 'sim_broker.c', 'sim_check.c', 'sim_controller.c', 'sim_follower.c', 'sim_log.c', 'sim_session.c',
     'sim_storage.c'],
    dependencies: [replica_dep, controller_dep, cmocka_dep])
# Sanitizers look for other mistakes, in fewer schedules.
sanitized = get_option('b_sanitize') != 'none'
test('sim', exe, suite: 'sim', protocol: 'exitcode', timeout: 120,
    args: sanitized ? ['no_schedule*'] : [], env: sanitized ? ['STEPDOWN_SIM_RUNS=10000'] : [])

exe = executable('test_sim_groups', 'test_groups.c', dependencies: [group_rig_dep, cmocka_dep])
test('sim/groups', exe, suite: 'sim', protocol: 'exitcode', timeout: 120, env: sanitized ? ['STEPDOWN_SIM_RUNS=200'] : [])

exe = executable('test_sim_group_migration', 'test_group_migration.c', dependencies: [group_rig_dep, cmocka_dep])
test('sim/group_migration', exe, suite: 'sim', protocol: 'exitcode', timeout: 120, env: sanitized ? ['STEPDOWN_SIM_RUNS=100'] : [])

exe = executable('test_sim_damage', 'test_damage.c', dependencies: [broker_dep, cmocka_dep])
test('sim/damage', exe, suite: 'sim', protocol: 'exitcode', timeout: 120, env: sanitized ? ['STEPDOWN_SIM_RUNS=2000'] : [])

exe = executable('test_sim_kafka_driver', ['test_kafka_driver.c', 'fake_kafka.c'], dependencies: [sidecar_dep, cmocka_dep])
test('sim/kafka_driver', exe, suite: 'sim', protocol: 'exitcode', timeout: 120,
    args: sanitized ? ['no_schedule*'] : [], env: sanitized ? ['STEPDOWN_SIM_RUNS=3000'] : [])

exe = executable('test_sim_kafka_steps', ['test_kafka_steps.c', 'fake_kafka.c'], dependencies: [sidecar_dep, cmocka_dep])
test('sim/kafka_steps', exe, suite: 'sim', protocol: 'exitcode')

exe = executable('test_sim_kafka_records', ['test_kafka_records.c', 'fake_kafka.c'], dependencies: [sidecar_dep, cmocka_dep])
test('sim/kafka_records', exe, suite: 'sim', protocol: 'exitcode')

exe = executable('test_sim_kafka_return', ['test_kafka_return.c', 'fake_kafka.c'], dependencies: [sidecar_dep, cmocka_dep])
test('sim/kafka_return', exe, suite: 'sim', protocol: 'exitcode')

exe = executable('test_sim_fleet', 'test_fleet.c', dependencies: [controller_dep, cmocka_dep])
test('sim/fleet', exe, suite: 'sim', protocol: 'exitcode', timeout: 120)

exe = executable('test_sim_kafka_fleet', ['test_kafka_fleet.c', 'fake_kafka.c'], dependencies: [sidecar_dep, cmocka_dep])
test('sim/kafka_fleet', exe, suite: 'sim', protocol: 'exitcode')

exe = executable('test_sim_kafka_reboot', ['test_kafka_reboot.c', 'fake_kafka.c'], dependencies: [sidecar_dep, cmocka_dep])
test('sim/kafka_reboot', exe, suite: 'sim', protocol: 'exitcode', timeout: 120)

wrapped = []
foreach name : ['stop_ruling', 'shutdown_add', 'shutdown_judge', 'ruling_may_join', 'stop_check_worth_waiting',
                'queue_must_yield', 'progress_note', 'drain_handle', 'stop_outcome_of']
    wrapped += '-Wl,--wrap=' + name
endforeach
exe = executable('test_sim_stops',
    ['test_stops.c', 'client.c', 'fake_kafka.c', 'fleet_hook.c', 'fleet_judge.c', 'fleet_kafka.c', 'fleet_plan.c', 'fleet_rules.c',
     'fleet_stepdown.c', 'fleet_world.c', 'search.c'],
    c_args: ['-DFAKE_NODES=205', '-DFAKE_PARTITIONS=200'], link_args: wrapped,
    dependencies: [sidecar_dep, controller_dep, cmocka_dep])
test('sim/stops', exe, suite: 'sim', protocol: 'exitcode', timeout: 1200,
    args: sanitized ? ['no_schedule*'] : [], env: sanitized ? ['STEPDOWN_SIM_RUNS=2000'] : [])

wrapped = []
foreach name : ['stop_ruling', 'exit_note', 'exit_judge', 'wait_looks_first',
                'stall_is_cycle', 'stall_has_turn', 'step_repair_slot', 'stop_request_merge']
        wrapped += '-Wl,--wrap=' + name
endforeach
exe = executable('test_sim_incidents',
                 ['test_incidents.c', 'client.c', 'fake_gate.c', 'fake_kafka.c', 'incident_gate.c', 'incident_hook.c',
                  'incident_judge.c', 'incident_observer.c', 'incident_plan.c', 'incident_rules.c',
                  'incident_world.c', 'search.c'],
                 c_args: ['-DFAKE_NODES=6', '-DFAKE_PARTITIONS=8'], link_args: wrapped,
                 dependencies: [sidecar_dep, cmocka_dep])
test('sim/incidents', exe, suite: 'sim', protocol: 'exitcode', timeout: 1200,
     args: sanitized ? ['no_schedule*'] : [], env: sanitized ? ['STEPDOWN_SIM_RUNS=2000'] : [])

subdir('controller')
