status_files = custom_target('status_files', output: 'status_files.c',
    input: ['status/index.html', 'status/status.css', 'status/status.js'],
    command: [find_program('status/embed.py'), '@OUTPUT@', '@INPUT@'])
admin_lib = static_library('admin', files('admin.c', 'drain.c', 'drain_body.c', 'inspect.c', 'status_page.c', 'view.c'),
    status_files, include_directories: inc,
    dependencies: [base_dep, wire_dep, http_dep, controller_dep, threads_dep])
admin_dep = declare_dependency(link_with: admin_lib, include_directories: inc,
    dependencies: [base_dep, wire_dep, http_dep, controller_dep])
