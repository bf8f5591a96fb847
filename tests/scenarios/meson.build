exe = executable('test_scenarios', 'test_scenarios.c', '../sim/fake_gate.c',
    dependencies: [sidecar_dep, cmocka_dep])
foreach name : ['exits', 'gate', 'limits', 'overrides', 'sick_broker', 'single_replica']
    test('scenarios/' + name, exe, args: files(name + '.txt'), suite: 'unit', protocol: 'exitcode')
endforeach
