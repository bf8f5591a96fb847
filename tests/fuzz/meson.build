# One libFuzzer target a parser, and each as a plain program that runs once over its corpus, which is what `meson test`
# does. To fuzz, tests/support/fuzzing.py; or by hand:
#     tests/support/setup fuzz build-fuzz
#     build-fuzz/tests/fuzz/fuzz_wire_request tests/fuzz/corpus/wire_request
fuzz_targets = {
    'admin_answer': sidecar_dep,
    'admission_review': sidecar_dep,
    'api_request': api_dep,
    'apply_file': cli_dep,
    'backup': cli_dep,
    'cli_file': cli_dep,
    'cli_records': cli_dep,
    'client_library': api_dep,
    'client_settings': client_dep,
    'config': [broker_dep, sidecar_dep],
    'drain_body': admin_dep,
    'group': group_rig_dep,
    'kafka_driver': sidecar_dep,
    'kube_object': sidecar_dep,
    'kubeconfig': cli_dep,
    'log_checkpoint': log_dep,
    'log_decompress': log_dep,
    'log_index': log_dep,
    'log_segment': log_dep,
    'log_snapshot': log_dep,
    'net_frame': net_dep,
    'principal': [principal_dep, transport_dep],
    'protect': cli_dep,
    'record_batch': wire_dep,
    'roll': cli_dep,
    'security': security_dep,
    'settings': broker_dep,
    'shared_host': sidecar_dep,
    'stores': transport_dep,
    'ticket': zk_dep,
    'token': principal_dep,
    'transactions': txn_dep,
    'wire_request': wire_dep,
    'wire_response': wire_dep,
    'znode': zk_dep,
}
fuzz_with = {
    'api_request': ['core.c'],
}
fuzz_link_args = {
    'api_request': ['-Wl,--wrap=wire_encode_response_around,--wrap=getaddrinfo'],
}
# Mutations that know the input's form; libFuzzer calls them.
fuzz_mutators = {
    'api_request': ['mutate_requests.c', 'seal_batches.c'],
    'log_segment': ['mutate_batches.c', 'seal_batches.c'],
    'record_batch': ['mutate_batches.c', 'seal_batches.c'],
}

corpus_runner = static_library('corpus_runner', 'runner.c', dependencies: base_dep)
fuzzers = []
foreach name, dep : fuzz_targets
    sources = ['fuzz_' + name + '.c'] + fuzz_with.get(name, [])
    link_args = fuzz_link_args.get(name, [])
    exe = executable('fuzz_' + name + '_corpus', sources, link_with: corpus_runner, dependencies: [dep, base_dep],
        link_args: [link_args, fast_linker])
    test('fuzz/' + name, exe, args: [meson.current_source_dir() / 'corpus' / name], suite: 'unit', protocol: 'exitcode')

    if get_option('fuzz')
        fuzzers += executable('fuzz_' + name, sources, fuzz_mutators.get(name, []), dependencies: dep,
            c_args: ['-fsanitize=fuzzer'], link_args: [link_args, '-fsanitize=fuzzer'])
    endif
endforeach
if get_option('fuzz')
    alias_target('fuzzers', fuzzers)
endif
