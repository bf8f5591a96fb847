# Tests may name files from the root of the tree: "tests/support/…".
tree = include_directories('..')
python = find_program(files('support/python'))

# Every test belongs to the suite lint, unit or sim. `./check quick` leaves out those that are also in the suite slow.

# Each test program is linked separately, and gold does that in a third of the time of the default linker.
fast_linker = cc.get_supported_link_arguments('-fuse-ld=gold')
plain_cmocka_dep = declare_dependency(dependencies: cmocka_dep, link_args: fast_linker)
# A unit test takes far longer to optimize than to run, and the code that it tests is optimized separately.
cmocka_dep = declare_dependency(dependencies: plain_cmocka_dep, compile_args: ['-O0', '-g1', '-U_FORTIFY_SOURCE'])
subdir('unit')
subdir('scenarios')
cmocka_dep = plain_cmocka_dep
subdir('sim')
subdir('loadgen')
subdir('support')
subdir('bench')
subdir('fuzz')
subdir('lint')
subdir('runner')

# What ./demo needs: everything that is installed, and the load generator.
alias_target('demo', broker_exe, sidecar_exe, hook_exe, generator_exe, cli_exe, completion, loadgen_link)
