client_fixture = static_library('client_fixture', 'client_fixture.c', dependencies: [client_dep, net_dep, cmocka_dep, threads_dep])
client_fixture_dep = declare_dependency(link_with: client_fixture, dependencies: [client_dep, net_dep, cmocka_dep, threads_dep])

foreach name, link_args : {'test_kclient': '-Wl,--wrap=clock_mono_ms', 'test_kpool_call': [], 'test_client_settings': [],
        'test_hidden_topics': [], 'test_sasl_login': '-Wl,--wrap=clock_boot_ms'}
    exe = executable('client_' + name, name + '.c', dependencies: client_fixture_dep, link_args: link_args)
    test('client/' + name, exe, suite: 'unit', protocol: 'exitcode', timeout: 60)
endforeach

exe = executable('client_test_torture', 'test_client_torture.c', link_args: alloc_torture, include_directories: tree,
    dependencies: client_fixture_dep)
test('client/test_client_torture', exe, suite: 'unit', protocol: 'exitcode', timeout: 60)

exe = executable('client_test_stores', 'test_stores.c', dependencies: [transport_dep, cmocka_dep])
test('client/test_stores', exe, suite: 'unit', protocol: 'exitcode', timeout: 60,
    workdir: meson.project_source_root() / 'tests/fuzz/corpus/stores')

exe = executable('client_test_stream', 'test_stream.c', dependencies: [transport_dep, cmocka_dep])
test('client/test_stream', exe, suite: 'unit', protocol: 'exitcode', timeout: 60)
