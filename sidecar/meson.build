sidecar_lib = static_library('sidecar', files(
        'control_server.c',
        'core/drain_core.c',
        'core/drain_facts_core.c',
        'core/drain_names.c',
        'doctor/doctor.c',
        'doctor/doctor_core.c',
        'doctor/findings.c',
        'doctor/host_facts.c',
        'drain/active_drain.c',
        'drain/drain_hold.c',
        'drain/drain_record.c',
        'drain/drain_run.c',
        'drain/drain_status.c',
        'drain/main_process.c',
        'drain/notify.c',
        'drain/sidecar_config.c',
        'drain/upkeep.c',
        'drain_metrics.c',
        'driver/affected_topics.c',
        'driver/api_json.c',
        'driver/controller_client.c',
        'driver/driver.c',
        'driver/endpoints.c',
        'driver/kafka/drain.c',
        'driver/kafka/kafka.c',
        'driver/kafka/link.c',
        'driver/kafka/orders.c',
        'driver/kafka/report.c',
        'driver/kafka/slot_log.c',
        'driver/kafka/slot_record.c',
        'driver/kafka/upkeep.c',
        'driver/kafka/view.c',
        'driver/kafka/view_core.c',
        'driver/redpanda.c',
        'driver/stepdown.c',
        'driver/worker.c',
        'host/kafka_process.c',
        'host/server_core.c',
        'host/unit.c',
        'host/unit_core.c',
        'io/http_client.c',
        'io/json_lines.c',
        'kube/gate.c',
        'kube/gate_core.c',
        'kube/k8s_events.c',
        'kube/renewal.c',
        'platform.c',
        'probes.c',
        'protection.c',
        'shutdown_lock.c',
        'sidecar.c',
    ), include_directories: inc, dependencies: [base_dep, client_dep, stop_check_dep, http_dep, json_dep, curl_dep, systemd_dep])
sidecar_dep = declare_dependency(link_with: sidecar_lib, include_directories: inc,
    dependencies: [base_dep, client_dep, stop_check_dep, http_dep, json_dep, curl_dep, systemd_dep])

sidecar_exe = executable('stepdown-sidecar', 'main.c', dependencies: [sidecar_dep], install: true,
    install_dir: get_option('prefix') / get_option('sbindir'))

# Static, so that it runs in another project's container image. Not every distribution has the static libraries.
static_json = cc.find_library('jansson', static: true, required: false)
hook_exe = []
if static_json.found() and cc.links('int main(void) { return 0; }', args: '-static', name: 'static linking')
    hook_exe = executable('stepdown-hook', 'hook/hook.c', include_directories: inc, dependencies: static_json,
        link_args: '-static', override_options: ['b_sanitize=none', 'b_pie=false'], install: true,
        install_dir: get_option('prefix') / get_option('libexecdir') / 'stepdown')
else
    warning('stepdown-hook is not built: it needs a static C library and libjansson.a')
endif
