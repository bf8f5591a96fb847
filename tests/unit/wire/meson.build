wire_fill = static_library('wire_fill', 'fill.c', dependencies: [wire_dep, cmocka_dep])

foreach name, fixture : {
        'codec': [wire_fill],
        'crc32c': [wire_fill],
        'cursor': [],
        'frame': [],
        'golden': [],
        'record_batch': [wire_fill],
        'rules': [],
        'split': [],
        'tables': [wire_fill],
    }
    exe = executable('test_wire_' + name, 'test_' + name + '.c', link_with: fixture, dependencies: [wire_dep, cmocka_dep])
    test('wire/' + name, exe, suite: 'unit', protocol: 'exitcode')
endforeach
