# One file a line: two changes that add one each do not meet.
broker_lib = static_library('broker', files(
        'ask_controller.c',
        'blocking.c',
        'broker_configs.c',
        'config.c',
        'config_describe.c',
        'controller_link.c',
        'dir_report.c',
        'handover_record.c',
        'restore_probe.c',
        'server.c',
        'session.c',
        'session_core.c',
        'settings.c',
        'shutdown.c',
        'startup.c',
        'state_change_log.c',
        'takedown.c',
        'topic_configs.c',
    ),
    include_directories: inc,
    dependencies: [base_dep, wire_dep, net_dep, client_dep, zk_dep, log_dep, replica_dep, controller_dep, api_dep, admin_dep,
        systemd_dep, threads_dep])
broker_dep = declare_dependency(link_with: broker_lib, include_directories: inc,
    dependencies: [base_dep, wire_dep, net_dep, client_dep, zk_dep, log_dep, replica_dep, controller_dep, api_dep, admin_dep,
        systemd_dep, threads_dep])

broker_exe = executable('stepdown-broker', 'main.c', dependencies: [broker_dep], install: true,
    install_dir: get_option('sbindir'))
