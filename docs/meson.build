man_pages = files('man/stepdown-broker.8', 'man/stepdown-broker.yaml.5', 'man/stepdown-sidecar.8',
    'man/stepdown-sidecar.yaml.5', 'man/stepdown.1')
install_man(man_pages)

# Alerts, drop-ins and man pages cite these pages, which link to each other.
install_subdir('.', install_dir: get_option('datadir') / 'doc' / 'stepdown', strip_directory: true,
    exclude_directories: ['man'], exclude_files: ['meson.build'])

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

man_keys = find_program('../tests/lint/man_keys.py')
if with_broker
    test('docs/broker-keys', man_keys, args: [files('man/stepdown-broker.yaml.5'), broker_exe, '--help-config'], suite: 'lint')
endif
test('docs/sidecar-keys', man_keys, args: [files('man/stepdown-sidecar.yaml.5'), sidecar_exe, '--help'], suite: 'lint')
