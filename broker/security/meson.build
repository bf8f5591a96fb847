security_deps = [auth_dep, mirror_dep, zk_dep]
security_lib = static_library('security', files('acl_requests.c', 'acl_znodes.c',
        'quota_core.c', 'quota_requests.c', 'quota_znodes.c', 'records.c', 'store.c', 'users.c'),
    include_directories: inc, dependencies: security_deps)
security_dep = declare_dependency(link_with: security_lib, include_directories: inc, dependencies: security_deps)
