hook_files = []
foreach hook : ['execstop', 'poststart', 'prestop']
    hook_files += configure_file(input: hook + '.in', output: hook, configuration: unit_paths,
        install: true, install_dir: get_option('prefix') / get_option('libexecdir') / 'stepdown',
        install_mode: 'rwxr-xr-x')
endforeach

# needrestart reads only /etc. An installation into a private prefix must write nothing outside that prefix.
etc_dir = get_option('prefix') in ['/usr', '/usr/local'] ? '/etc' : get_option('sysconfdir')
install_data('needrestart.conf', rename: 'stepdown.conf', install_dir: etc_dir / 'needrestart' / 'conf.d')

shellcheck = find_program('shellcheck', required: false)
if shellcheck.found()
    test('hooks/shellcheck', shellcheck, args: ['--severity=style', hook_files, files('../units/verify-units')],
        suite: 'lint')
endif
