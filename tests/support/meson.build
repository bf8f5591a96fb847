# Tests and scripts run build/tests/support/loadgen.
loadgen_link = custom_target('loadgen-link', input: loadgen, output: 'loadgen',
    command: ['ln', '-srfT', '@INPUT@', '@OUTPUT@'], build_by_default: true)

executable('drop_privilege', 'drop_privilege.c', dependencies: sidecar_dep)
executable('map_principals', 'map_principals.c', dependencies: principal_dep)
executable('trapped_client', 'trapped_client.c', dependencies: [base_dep, rdkafka_dep, threads_dep])

# Cannot be preloaded under a sanitizer, whose own library must come first.
if get_option('b_sanitize') == 'none'
    shared_library('io_fault', 'io_fault.c')
    shared_library('fake_cold_disk', 'fake_cold_disk.c')
endif

test('support/reaper', python, args: [files('test_reaper.py')], suite: 'unit')
