sidecar_lib = static_library('sidecar', files(
        'active_drain.c', 'affected_topics.c', 'api_json.c', 'control_server.c', 'controller_client.c', 'curl_lib.c', 'drain_core.c', 'drain_facts_core.c', 'drain_hold.c', 'drain_metrics.c', 'drain_names.c',
        'drain_record.c', 'drain_run.c', 'drain_status.c', 'endpoints.c', 'gate.c', 'gate_core.c', 'http_client.c', 'json_lines.c', 'k8s_events.c',
        'main_process.c', 'notify.c', 'platform.c', 'probes.c', 'redpanda.c', 'renewal.c', 'shutdown_lock.c', 'sidecar.c', 'sidecar_config.c', 'trim.c',
    ), include_directories: inc, dependencies: [base_dep, http_dep, json_dep, curl_dep, systemd_dep])
sidecar_dep = declare_dependency(link_with: sidecar_lib, include_directories: inc,
    dependencies: [base_dep, http_dep, json_dep, curl_dep, systemd_dep])

sidecar_exe = executable('stepdown-sidecar', 'main.c', dependencies: [sidecar_dep], install: true,
    install_dir: get_option('prefix') / get_option('sbindir'))
