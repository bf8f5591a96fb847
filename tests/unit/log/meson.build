log_testing = static_library('log_testing', 'log_testing.c', dependencies: [log_dep, cmocka_dep])
log_testing_dep = declare_dependency(link_with: log_testing, dependencies: [log_dep, cmocka_dep])

foreach name : ['append', 'concurrency', 'crash', 'damage', 'decompress', 'derived_files', 'disk_full', 'epoch_cache', 'fresh_copy', 'gaps', 'key_offsets', 'manager', 'producer_state', 'produced', 'producers', 'read',
                'cut', 'loan_check', 'moved_batch', 'recovery', 'repair', 'retention', 'sparse_index', 'start_offset', 'timestamp', 'transactions', 'truncate']
    exe = executable('test_log_' + name, 'test_@0@.c'.format(name), dependencies: log_testing_dep)
    test('log/' + name, exe, suite: 'unit', protocol: 'exitcode', timeout: name in ['moved_batch', 'repair'] ? 120 : 30)
endforeach

exe = executable('test_log_batch_forms', 'test_batch_forms.c', dependencies: log_testing_dep)
test('log/batch_forms', find_program('sh'), suite: 'unit',
    args: ['-c', 'python3 -B "$0" | "$1"', files('../../support/batch_forms.py'), exe])

log_wrap_args = []
foreach f : ['pread64', 'pwrite64', 'write', 'ftruncate64', 'truncate64', 'fdatasync', 'fsync', 'rename', 'unlink']
    log_wrap_args += '-Wl,--wrap=' + f
endforeach
exe = executable('test_log_faults', 'test_faults.c', dependencies: log_testing_dep,
    link_args: log_wrap_args)
test('log/faults', exe, suite: 'unit', protocol: 'exitcode', timeout: 60)

exe = executable('test_log_file_cache', 'test_file_cache.c', dependencies: log_testing_dep,
    link_args: ['-Wl,--wrap=mmap64', '-Wl,--wrap=msync', '-Wl,--wrap=fdatasync'])
test('log/file_cache', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_log_cache_load', 'test_cache_load.c', dependencies: log_testing_dep,
    link_args: ['-Wl,--wrap=mincore', '-Wl,--wrap=page_cache_drop', '-Wl,--wrap=page_cache_await'])
test('log/cache_load', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_log_compaction', 'test_compaction.c', dependencies: log_testing_dep,
    link_args: ['-Wl,--wrap=rename', '-Wl,--wrap=utimensat'])
test('log/compaction', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_log_dir_failure', 'test_dir_failure.c', dependencies: log_testing_dep,
    link_args: ['-Wl,--wrap=mkdir', '-Wl,--wrap=rename', '-Wl,--wrap=manager_fail_at_start'])
test('log/dir_failure', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_log_histories', 'test_histories.c', dependencies: log_testing_dep,
    link_args: ['-Wl,--wrap=pwrite64', '-Wl,--wrap=write', '-Wl,--wrap=rename'])
test('log/histories', exe, suite: 'unit', protocol: 'exitcode')

exe = executable('test_log_mid_append', 'test_mid_append.c', dependencies: log_testing_dep,
    link_args: '-Wl,--wrap=pthread_mutex_unlock')
test('log/mid_append', exe, suite: 'unit', protocol: 'exitcode')

memory_wrap_args = []
foreach f : ['malloc', 'calloc', 'realloc', 'strdup']
    memory_wrap_args += '-Wl,--wrap=' + f
endforeach
exe = executable('test_log_out_of_memory', 'test_out_of_memory.c', dependencies: log_testing_dep,
    link_args: memory_wrap_args, c_args: ['-fno-builtin', '-U_FORTIFY_SOURCE'])
test('log/out_of_memory', exe, suite: 'unit', protocol: 'exitcode')

if get_option('b_sanitize') == 'none'
    exe = executable('test_log_decompress_memory', 'test_decompress_memory.c', dependencies: log_testing_dep,
        c_args: '-fno-builtin')
    test('log/decompress_memory', exe, suite: 'unit', protocol: 'exitcode')
endif

executable('bench_log', 'bench_log.c', dependencies: log_testing_dep, build_by_default: false)
