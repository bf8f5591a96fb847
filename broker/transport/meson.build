transport_deps = [base_dep, gnutls_dep, threads_dep]
transport_lib = static_library('transport', files('java_password.c', 'jks.c', 'own_certificate.c', 'peer.c', 'pkcs12.c', 'stores.c', 'stream.c', 'subject.c', 'tls.c'),
    include_directories: inc, dependencies: transport_deps)
transport_dep = declare_dependency(link_with: transport_lib, include_directories: inc, dependencies: transport_deps)
