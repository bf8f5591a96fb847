cli_lib = static_library('cli', files(
        'admin_ask.c', 'cluster.c', 'cmd_broker.c', 'cmd_check.c', 'cmd_cluster.c', 'cmd_completion.c', 'cmd_drain.c',
        'cmd_drains.c', 'cmd_partitions.c', 'cmd_preferred_election.c', 'cmd_unclean_election.c', 'elect_leaders.c',
        'cmd_reassign.c', 'cmd_roll.c', 'cmd_shutdown_broker.c', 'cmd_state_changes.c', 'cmd_topics.c', 'config_change.c', 'drain_session.c',
        'cmd_decommission.c', 'decommission_core.c', 'decommission_run.c',
        'json_file.c', 'json_out.c', 'kafka_admin.c', 'kube_api.c', 'options.c', 'partition_choice.c', 'placement.c',
        'reassign_kafka.c', 'reassign_plan.c', 'reassign_run.c', 'reassign_size.c', 'reassign_throttle.c',
        'roll_check.c', 'roll_command.c', 'roll_core.c', 'roll_drain.c', 'roll_hosts.c', 'roll_kube.c', 'roll_plan.c', 'roll_reach.c', 'roll_record.c',
        'roll_run.c', 'roll_show.c', 'roll_watch.c', 'state_log.c', 'terminal.c', 'topic_change.c', 'topic_report.c', 'topics_list.c', 'verbs.c', 'zk_admin.c', 'zk_cluster.c',
    ), include_directories: inc,
    dependencies: [sidecar_dep, client_dep, zk_dep, wire_dep, base_dep, json_dep, curl_dep])
cli_dep = declare_dependency(link_with: cli_lib, include_directories: inc,
    dependencies: [sidecar_dep, zk_dep, wire_dep, base_dep, json_dep])

cli_exe = executable('stepdown', 'main.c', dependencies: [cli_dep], install: true)
