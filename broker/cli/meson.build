# The sources are in sidecar/cli. Scripts written for the first release run build/broker/cli/stepdown.
cli_link = custom_target('stepdown-link', input: cli_exe, output: 'stepdown', command: ['ln', '-srfT', '@INPUT@', '@OUTPUT@'],
    build_by_default: true)
