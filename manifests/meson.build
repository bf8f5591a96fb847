# Plain files, checked but not installed: they are applied from here, and name an image, not this build.
test('manifests/rendered', files('render'), args: ['--check'], suite: 'lint')

yamllint = find_program('yamllint', required: false)
if yamllint.found()
    test('manifests/yamllint', yamllint, args: ['--strict', '-c', files('.yamllint'), meson.current_source_dir()], suite: 'lint')
endif
if shellcheck.found()
    test('manifests/shellcheck', shellcheck, args: ['--severity=style', files('render', 'roll', 'gate-certificate')], suite: 'lint')
endif
