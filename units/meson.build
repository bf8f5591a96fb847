unit_dir = get_option('prefix') / 'lib' / 'systemd' / 'system'
unit_paths = configuration_data({
    'bindir': get_option('prefix') / get_option('bindir'),
    'sbindir': get_option('prefix') / get_option('sbindir'),
    'libexecdir': get_option('prefix') / get_option('libexecdir'),
})

unit_files = []
if with_broker
    unit_files += configure_file(input: 'stepdown-broker.service.in', output: 'stepdown-broker.service',
        configuration: unit_paths, install: true, install_dir: unit_dir)
endif
# The template serves a host's second Kafka unit, such as a controller beside a broker.
foreach unit, suffix : {'stepdown-sidecar.service': '', 'stepdown-sidecar@.service': '-%i'}
    values = configuration_data({'suffix': suffix})
    values.merge_from(unit_paths)
    unit_files += configure_file(input: 'stepdown-sidecar.service.in', output: unit, configuration: values,
        install: true, install_dir: unit_dir)
endforeach
install_data('stepdown-outlast@.target', install_dir: unit_dir)

# For units that are not ours: copied by who wants them (docs/reference/kafka-sidecar.md#other-brokers).
dropin_dir = get_option('prefix') / get_option('datadir') / 'stepdown' / 'dropins'
configure_file(input: 'dropins/kafka.conf.in', output: 'kafka.conf', configuration: unit_paths, install: true,
    install_dir: dropin_dir)
install_data('dropins/sidecar-user.conf', install_dir: dropin_dir)

# Ansible looks for roles there by default.
install_subdir('ansible/roles', install_dir: get_option('prefix') / get_option('datadir') / 'ansible')
install_data('ansible/stepdown-cluster.yml', install_dir: get_option('prefix') / get_option('datadir') / 'ansible')

# `journalctl --update-catalog` reads it; then `journalctl -x` explains our events.
install_data('stepdown.catalog', install_dir: get_option('prefix') / 'lib' / 'systemd' / 'catalog')
install_data('stepdown.sysusers', rename: 'stepdown.conf', install_dir: get_option('prefix') / 'lib' / 'sysusers.d')
install_data('examples/broker.yaml', 'examples/sidecar.yaml',
    install_dir: get_option('prefix') / get_option('datadir') / 'doc' / 'stepdown' / 'examples')

test('units/verify', find_program('verify-units'), args: [unit_files], suite: 'lint')
