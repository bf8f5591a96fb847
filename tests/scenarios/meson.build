exe = executable('test_scenarios', 'test_scenarios.c', dependencies: [sidecar_dep, cmocka_dep])
foreach name : ['exits', 'limits', 'overrides', 'sick_broker', 'single_replica']
    test('scenarios/' + name, exe, args: files(name + '.txt'), suite: 'unit', protocol: 'exitcode')
endforeach
