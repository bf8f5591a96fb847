# Tests may name files from the root of the tree: "tests/support/…".
tree = include_directories('..')

# Every test belongs to the suite lint, unit or sim. `./check quick` leaves out those that are also in the suite slow.
subdir('unit')
subdir('scenarios')
subdir('sim')
subdir('loadgen')
subdir('support')
subdir('bench')
subdir('fuzz')
subdir('lint')
subdir('runner')

# What ./demo needs: everything that is installed, and the load generator.
alias_target('demo', broker_exe, sidecar_exe, hook_exe, generator_exe, cli_link, completion, loadgen_link)
