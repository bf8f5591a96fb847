wrap_args = []
foreach function : ['replica_manager_leader_and_isr', 'net_request_reply', 'net_request_abort', 'net_request_charge']
    wrap_args += '-Wl,--wrap=' + function
endforeach
exe = executable('test_api_control', 'test_control.c', dependencies: [api_dep, net_dep, replica_dep, controller_dep, cmocka_dep],
    link_args: wrap_args)
test('api/control', exe, suite: 'unit', protocol: 'exitcode')
exe = executable('api_test_auto_create', 'test_auto_create.c', dependencies: [api_dep, cmocka_dep])
test('api/auto_create', exe, suite: 'unit', protocol: 'exitcode')
exe = executable('api_test_attempts', 'test_attempts.c', dependencies: [api_dep, cmocka_dep])
test('api/attempts', exe, suite: 'unit', protocol: 'exitcode')
exe = executable('api_test_forward_core', 'test_forward_core.c', dependencies: [api_dep, cmocka_dep])
test('api/forward_core', exe, suite: 'unit', protocol: 'exitcode')
exe = executable('api_test_client_library_core', 'test_client_library_core.c', dependencies: [api_dep, cmocka_dep])
test('api/client_library_core', exe, suite: 'unit', protocol: 'exitcode')
