zk_sources = files('znode_broker.c', 'znode_drains.c', 'znode_health.c', 'znode_json.c', 'znode_path.c', 'znode_slot.c',
    'ticket.c', 'znode_clock.c', 'znode_roster.c', 'znode_state.c', 'znode_topic.c')
if zookeeper_dep.found()
    zk_sources += files('producer_ids.c', 'registration.c', 'zk_admin.c', 'zk_auth.c', 'zk_barrier.c',
        'zk_calls.c', 'zk_hosts.c', 'zk_log.c', 'zk_ops.c', 'zk_protect.c',
        'zk_req.c', 'zk_session.c', 'zk_ticket.c', 'zk_watch.c')
else
    zk_sources += files('zk_absent.c')
endif
zk_lib = static_library('zk', zk_sources, include_directories: inc, dependencies: [base_dep, zookeeper_dep, gnutls_dep, json_dep, threads_dep])
zk_dep = declare_dependency(link_with: zk_lib, include_directories: inc,
    dependencies: [base_dep, zookeeper_dep, gnutls_dep, json_dep, threads_dep])
