test('cli/target', python, args: [files('test_target_cli.py'), cli_exe, sidecar_exe, fake_controller],
    env: test_support, suite: ['unit', 'slow'], timeout: 180)
test('cli/outdated', python, args: [files('test_outdated_cli.py'), cli_exe, sidecar_exe, fake_controller],
    env: test_support, suite: 'unit', timeout: 180)
# In two parts, because the whole file would outlast all other unit tests.
foreach name, pattern : {'drain': '*.test_[a-c]*', 'drain-rest': '*.test_[!a-c]*'}
    test('cli/' + name, python,
        args: [files('test_drain_cli.py'), cli_exe, sidecar_exe, fake_controller, '-k', pattern],
        env: test_support, suite: ['unit', 'slow'], priority: 2, timeout: 180)
endforeach

foreach name : ['balance_core', 'decommission_core', 'deputy', 'json_file', 'options', 'placement', 'pod_plan_core', 'probe_core', 'protect', 'recover_core', 'roll_command', 'roll_core', 'roll_failover_core', 'roll_force', 'roll_parse', 'roll_reassignment', 'source_core', 'state_log', 'wait_news_core']
    exe = executable('test_cli_' + name, 'test_' + name + '.c', dependencies: [cli_dep, cmocka_dep])
    test('cli/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach

# Golden tests of the tools; these start a ZooKeeper each.
fake_broker = executable('fake_broker', 'fake_broker.c', 'wire_json.c',
    dependencies: [net_dep, wire_dep, base_dep, json_dep, threads_dep])
zookeeper_helper = meson.current_source_dir() / '../../support/zookeeper'
foreach name : ['cases', 'throttle', 'tools', 'topics']
    test('cli/' + name, python,
        args: [files('test_' + name + '_cli.py'), cli_exe, fake_broker, zookeeper_helper],
        suite: ['unit', 'slow'], priority: 1, timeout: 180)
endforeach
test('cli/state-changes', python, args: [files('test_state_changes_cli.py'), cli_exe],
    suite: 'unit', timeout: 60)
test('cli/inspect', python, args: [files('test_inspect_cli.py'), cli_exe], suite: 'unit', timeout: 60)
test('cli/reference', python,
    args: [files('test_reference_cli.py'), cli_exe, meson.project_source_root() / 'docs/man/stepdown.1'],
    suite: 'unit', timeout: 60)
