principal_deps = [client_dep, cjose_dep, pcre2_dep]
principal_lib = static_library('principal', files('java_regex.c', 'mapping.c', 'token.c', 'validator.c'),
    include_directories: inc, dependencies: principal_deps)
principal_dep = declare_dependency(link_with: principal_lib, include_directories: inc, dependencies: principal_deps)
