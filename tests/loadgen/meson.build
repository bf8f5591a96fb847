loadgen = executable('loadgen',
    'loadgen.c', 'loadgen_client.c', 'loadgen_consumer.c', 'loadgen_ledger.c', 'loadgen_options.c', 'loadgen_partitions.c',
    'loadgen_payload.c', 'loadgen_producer.c',
    dependencies: [base_dep, rdkafka_dep, threads_dep])

test('loadgen/ledger',
    executable('test_loadgen_ledger', 'test_loadgen_ledger.c', 'loadgen_ledger.c', 'loadgen_payload.c',
        dependencies: [base_dep, rdkafka_dep, cmocka_dep, threads_dep]),
    suite: 'unit', protocol: 'exitcode')
test('loadgen/partitions',
    executable('test_loadgen_partitions', 'test_loadgen_partitions.c', 'loadgen_partitions.c',
        dependencies: [base_dep, rdkafka_dep, cmocka_dep]),
    suite: 'unit', protocol: 'exitcode')
# ThreadSanitizer does not know the threads that librdkafka makes, and crashes in them.
if get_option('b_sanitize') != 'thread'
    test('loadgen/mock', loadgen, suite: 'unit', protocol: 'exitcode', timeout: 60,
        args: ['--mock', '3', '--topic', 't', '--partitions', '12', '--rate', '2000', '--duration', '2'])
endif
