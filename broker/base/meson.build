base_lib = static_library('base', files(
        'arena.c', 'buf.c', 'catch_up_core.c', 'cgroup_limit.c', 'clock.c', 'config.c', 'config_hint.c', 'config_properties.c', 'fs.c', 'listen_address.c', 'loop.c', 'map.c', 'metrics.c', 'parse.c', 'process_metrics.c', 'processors.c', 'properties.c', 'replica_assignment.c', 'replication_core.c', 'roster_core.c', 'signals.c', 'slog.c', 'throttled_list.c', 'timer_wheel.c', 'uuid.c',
        'process.c', 'stop_intent.c', 'systemd_jobs.c', 'text.c',
        'no_memory.c', 'portable.c', 'process_watch.c', 'thread.c', 'config_environment.c',
    ), c_args: '-DSTEPDOWN_PORTABLE=@0@'.format(get_option('portable').to_int()),
    include_directories: inc, dependencies: [threads_dep, yaml_dep, json_dep, systemd_dep, unistring_dep])
base_dep = declare_dependency(link_with: base_lib, include_directories: inc,
    dependencies: [threads_dep, yaml_dep, json_dep, systemd_dep, unistring_dep])
