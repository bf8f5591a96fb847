base_testing = static_library('base_testing', 'testing.c', dependencies: [base_dep, cmocka_dep])
base_testing_dep = declare_dependency(link_with: base_testing, dependencies: [base_dep, cmocka_dep])

foreach name : ['arena', 'buf', 'catch_up', 'clock', 'config', 'fs', 'list', 'loop', 'map', 'metrics', 'parse', 'process', 'processors', 'replica_assignment', 'roster_core', 'signals', 'slog', 'throttled_list', 'timer_wheel', 'uuid']
    exe = executable('test_' + name, 'test_@0@.c'.format(name), dependencies: base_testing_dep,
        link_args: name == 'loop' ? ['-Wl,--wrap=clock_mono_ms'] : [])
    test('base/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach

wrapped = ['malloc', 'calloc', 'realloc', 'reallocarray', 'strdup', 'strndup', 'asprintf']
wrap_args = []
foreach f : wrapped
    wrap_args += '-Wl,--wrap=' + f
endforeach
exe = executable('test_out_of_memory', 'test_out_of_memory.c', dependencies: base_testing_dep,
    link_args: wrap_args, c_args: ['-fno-builtin', '-U_FORTIFY_SOURCE'])
test('base/out_of_memory', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_no_memory', 'test_no_memory.c', dependencies: base_testing_dep, link_args: '-Wl,--wrap=malloc')
test('base/no_memory', exe, suite: 'unit', protocol: 'exitcode')
