# One file a line: two changes that add one each do not meet.
broker_lib = static_library('broker', files(
        'config/broker_configs.c',
        'config/config.c',
        'config/settings.c',
        'config/topic_configs.c',
        'server/ask_controller.c',
        'server/blocking.c',
        'server/config_describe.c',
        'server/controller_link.c',
        'server/dir_report.c',
        'server/group_lag.c',
        'server/handover_record.c',
        'server/offsets_topic.c',
        'server/peers.c',
        'server/restore_probe.c',
        'server/server.c',
        'server/session.c',
        'server/session_core.c',
        'server/shutdown.c',
        'server/startup.c',
        'server/state_change_log.c',
        'server/takedown.c',
    ),
    include_directories: inc,
    dependencies: [base_dep, wire_dep, net_dep, client_dep, zk_dep, log_dep, replica_dep, controller_dep, api_dep, admin_dep,
        systemd_dep, threads_dep])
broker_dep = declare_dependency(link_with: broker_lib, include_directories: inc,
    dependencies: [base_dep, wire_dep, net_dep, client_dep, zk_dep, log_dep, replica_dep, controller_dep, api_dep, admin_dep,
        systemd_dep, threads_dep])

broker_exe = executable('stepdown-broker', 'main.c', dependencies: [broker_dep], install: true,
    install_dir: get_option('sbindir'))
