exe = executable('test_scenarios', 'test_scenarios.c', 'scene_view.c', '../sim/fake_gate.c', '../sim/fake_kafka.c',
    '../sim/client.c', dependencies: [sidecar_dep, cmocka_dep])
foreach name : ['exits', 'gate', 'limits', 'overrides', 'sick_broker', 'single_replica']
    test('scenarios/' + name, exe, args: files(name + '.txt'), suite: 'unit', protocol: 'exitcode')
endforeach

test('scenarios/callers', executable('test_callers', 'test_callers.c', '../sim/client.c', dependencies: sidecar_dep),
    args: files('callers.tsv'), suite: 'unit', protocol: 'exitcode')
