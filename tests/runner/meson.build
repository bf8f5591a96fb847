foreach name, file : {'runner': 'test_runner.py', 'reuse': 'test_reuse.py', 'selection': 'test_selection.py',
                      'setup': 'test_setup.py', 'release-results': 'test_release_results.py'}
    test('runner/' + name, python, args: [files(file), '--buffer'], timeout: 120,
        suite: name == 'reuse' ? ['lint', 'slow'] : 'unit', # it runs clang-tidy and Spin
        env: {'STEPDOWN_BUILD': meson.project_build_root(), 'PYTHONPATH': meson.project_source_root() / 'tests/support'})
endforeach

if get_option('b_sanitize') == 'none'
    fortified = get_option('optimization') in ['0', 'plain'] ? [] : ['--fortify']
    test('runner/hardening', python, args: [files('hardening.py'), fortified, broker_exe, sidecar_exe, cli_exe],
        suite: 'lint')
endif
test('runner/old-glibc', python, args: [files('old_glibc.py'), broker_exe, sidecar_exe, cli_exe], suite: 'lint')
