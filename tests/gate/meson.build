test('gate/runner', system_python, args: [files('test_gate.py'), '--buffer'], suite: 'unit',
    env: {'STEPDOWN_BUILD': meson.project_build_root()})

if get_option('b_sanitize') == 'none'
    fortified = get_option('optimization') in ['0', 'plain'] ? [] : ['--fortify']
    test('gate/hardening', system_python, args: [files('hardening.py'), fortified, broker_exe, sidecar_exe, cli_exe],
        suite: 'unit')
endif
