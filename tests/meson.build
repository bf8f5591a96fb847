# Tests may name files from the root of the tree: "tests/support/…".
tree = include_directories('..')

subdir('unit')
subdir('sim')
subdir('loadgen')
subdir('support')
subdir('bench')
subdir('fuzz')
subdir('lint')
