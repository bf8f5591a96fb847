man_pages = files('man/stepdown-broker.8', 'man/stepdown-broker.yaml.5', 'man/stepdown-sidecar.8',
    'man/stepdown-sidecar.yaml.5', 'man/stepdown.1')
install_man(man_pages)

# Alerts, drop-ins and man pages cite these pages, which link to each other.
install_subdir('.', install_dir: get_option('datadir') / 'doc' / 'stepdown', strip_directory: true,
    exclude_directories: ['man'], exclude_files: ['meson.build'])

install_data('../CHANGELOG.md', install_dir: get_option('datadir') / 'doc' / 'stepdown')

# bash looks for a command's completion in a file of its name.
completion = custom_target('bash-completion', command: [cli_exe, 'completion', 'bash'], capture: true, output: 'stepdown',
    install: true, install_dir: get_option('prefix') / get_option('datadir') / 'bash-completion' / 'completions')

groff = find_program('groff', required: false)
if groff.found()
    # Warnings of the formatter go to standard error; -z formats and throws the result away.
    test('docs/man', find_program('sh'),
        args: ['-c', 'out=$("$@" 2>&1); test -z "$out" || { echo "$out"; exit 1; }', 'sh',
            groff.full_path(), '-man', '-Tutf8', '-K', 'utf8', '-ww', '-z', man_pages],
        suite: 'lint')
endif

if with_broker and get_option('tests')
    test('docs/generated', find_program('../tests/docs/generate.py'), args: ['--check', '--build', meson.project_build_root()],
        depends: [broker_exe, sidecar_exe, cli_exe], suite: 'lint', timeout: 120)
endif
