group_rig_dep = declare_dependency(
    link_whole: static_library('group_rig', 'rig.c', 'rig_consumer.c', include_directories: tree, dependencies: group_dep),
    link_args: '-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc', include_directories: tree, dependencies: group_dep)

foreach name : ['assignor', 'classic', 'consumer', 'migration', 'offsets']
    exe = executable('test_group_' + name, 'test_' + name + '.c', dependencies: [group_rig_dep, cmocka_dep])
    test('group/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach
