lint = files('lint.py')

test('lint', python, args: [lint, '--root', meson.project_source_root()], suite: 'lint', timeout: 120)
test('lint/modules', python, args: [files('modules.py'), meson.project_build_root()], suite: 'lint', timeout: 120)
test('lint/self-test', python, args: [lint, '--self-test'], suite: 'lint')
test('lint/named-tests', python, args: [files('named_tests.py')], suite: 'lint')
test('lint/past-bugs', python, args: [files('past_bugs.py')], suite: 'lint')
test('lint/catalog', python, args: [files('catalog.py')], suite: 'lint')
test('lint/monitoring', python, args: [files('monitoring_files.py')], suite: 'lint')
test('lint/promtool', python, args: [files('monitoring_files.py'), '--promtool'], suite: 'lint')
foreach linter : ['ruff', 'mypy', 'shellcheck', 'eslint', 'perlcritic']
    test('lint/' + linter, python, args: [files('linters.py'), linter], suite: 'lint', timeout: 120)
endforeach
test('lint/linters', python, args: [files('test_linters.py')], suite: ['lint', 'slow'], timeout: 120)
