auth_deps = [transport_dep, wire_dep, sasl_dep]
auth_lib = static_library('auth', files('acl_core.c', 'acl_host_core.c', 'jaas.c', 'sasl.c', 'scram.c', 'security_settings.c'),
    include_directories: inc, dependencies: auth_deps)
auth_dep = declare_dependency(link_with: auth_lib, include_directories: inc, dependencies: auth_deps)
