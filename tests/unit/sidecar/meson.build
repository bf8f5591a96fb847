fake_controller = files('fake_controller')
sidecar_fake = static_library('sidecar_fake', 'fake.c', include_directories: inc,
    c_args: '-DFAKE_CONTROLLER="@0@"'.format(meson.current_source_dir() / 'fake_controller'),
    dependencies: [base_dep, json_dep, cmocka_dep])
sidecar_fake_dep = declare_dependency(link_with: sidecar_fake, include_directories: include_directories('.'))

foreach name, deps : {
    'admission_core': [],
    'api_json': [],
    'control_server': [],
    'doctor': [],
    'drain_core': [],
    'drain_policy': [],
    'drain_record': [],
    'gate_core': [],
    'drain_status': [],
    'host': [],
    'kafka_view': [],
    'pod_rules': [],
    'proof_core': [],
    'shared_host': [],
    'slot_record': [],
    'shutdown_lock': [],
    'sidecar_config': [],
    'wait_core': [],
    'waits_core': [],
    'zookeeper_turn': [],
    'drain_run': [sidecar_fake_dep],
}
    exe = executable('test_' + name, 'test_' + name + '.c', dependencies: [sidecar_dep, cmocka_dep] + deps,
        export_dynamic: name == 'drain_run', # libcurl is to find its getaddrinfo()
        link_args: name == 'drain_run' ? ['-Wl,--wrap=clock_mono_ms'] : [])
    test('sidecar/' + name, exe, suite: 'unit', protocol: 'exitcode', timeout: 120)
endforeach

exe = executable('test_drain_hold', 'test_drain_hold.c', dependencies: [sidecar_dep, cmocka_dep],
    link_args: ['-Wl,--wrap=clock_real_ms', '-Wl,--wrap=clock_mono_ms', '-Wl,--wrap=drain_run_query'])
test('sidecar/drain_hold', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_platform', 'test_platform.c', dependencies: [sidecar_dep, cmocka_dep],
    link_args: '-Wl,--wrap=unit_load')
test('sidecar/platform', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_kafka_blocking', 'test_kafka_blocking.c', dependencies: [sidecar_dep, client_fixture_dep],
    link_args: '-Wl,--wrap=clock_real_ms,--wrap=kafka_zookeeper_state')
test('sidecar/kafka_blocking', exe, suite: 'unit', protocol: 'exitcode', timeout: 120)

exe = executable('test_evidence', 'test_evidence.c', dependencies: [sidecar_dep, cmocka_dep],
    link_args: '-Wl,--wrap=kpool_run,--wrap=kpool_received_bytes,--wrap=kafka_ask_blocking,--wrap=bind,--wrap=fs_read_file')
test('sidecar/evidence', exe, suite: 'unit', protocol: 'exitcode')

test_support = {'PYTHONPATH': meson.project_source_root() / 'tests' / 'support'}
foreach name : ['hold', 'kubernetes', 'probes', 'redpanda', 'settings', 'stand_alone']
    test('sidecar/' + name, python, args: [files('test_' + name + '.py'), cli_exe, sidecar_exe, fake_controller],
        env: test_support, suite: ['unit', 'slow'], priority: 1, timeout: 120)
endforeach
