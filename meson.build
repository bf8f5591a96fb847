project('stepdown', 'c',
    version: '0.9.0',
    license: 'Apache-2.0',
    meson_version: '>= 1.13',
    default_options: [
        'c_std=gnu23',
        'warning_level=2',
        'buildtype=debugoptimized',
        'b_ndebug=false',
    ])

cc = meson.get_compiler('c')
if cc.version().version_compare(cc.get_id() == 'clang' ? '< 22' : '< 16')
    error('Stepdown needs GCC 16 or clang 22. To get GCC, run: export PATH=$(units/toolchain gcc):$PATH')
endif

# -Wconversion without -Wsign-conversion: the casts that the latter forces between size_t and
# ssize_t hide the narrowing conversions that the former is here to find.
add_project_arguments([
        '-Wconversion', '-Wno-sign-conversion', '-Wshadow', '-Wmissing-prototypes', '-Wstrict-prototypes',
        '-Wvla', '-Wpointer-arith', '-Wwrite-strings', '-Wimplicit-fallthrough', '-Wundef',
        '-fno-strict-aliasing', '-fno-omit-frame-pointer',
    ], language: 'c')
# The libraries are static, so a call within a file may be inlined.
add_project_arguments('-fno-semantic-interposition', language: 'c')
add_project_arguments('-D_GNU_SOURCE', '-DSTEPDOWN_VERSION="@0@"'.format(meson.project_version()), language: 'c')

if get_option('b_ndebug') != 'false'
    # Some variables and functions are used only by assertions.
    add_project_arguments('-Wno-unused', '-Wno-unused-parameter', language: 'c')
endif

add_project_arguments('-fstack-protector-strong', language: 'c')
add_project_link_arguments('-Wl,-z,relro,-z,now', language: 'c')
# FORTIFY needs optimization and hides calls from the sanitizers. A level set by the compiler or in CFLAGS is kept.
# With buildtype=plain, CFLAGS decide both.
if (get_option('optimization') not in ['0', 'plain'] and get_option('b_sanitize') == 'none'
        and cc.get_define('_FORTIFY_SOURCE', args: ['-O2'] + get_option('c_args')) == '')
    add_project_arguments('-D_FORTIFY_SOURCE=2', language: 'c')
endif

if not cc.has_header_symbol('unistd.h', 'close_range', args: '-D_GNU_SOURCE')
    configure_file(output: 'errno_names.h', capture: true, command: ['sh', '-c',
        '''echo | "$@" -include errno.h -dM -E - | awk -v q='"' '/^#define E[A-Z0-9]+ [0-9]/ { print "{" $2 ", " q $2 q "}," }' ''',
        'sh', cc.cmd_array()])
    add_project_arguments('-idirafter', meson.project_build_root(),
        '-include', meson.project_source_root() / 'broker/base/old_glibc.h', language: 'c')
endif

inc = include_directories('broker', 'sidecar')

threads_dep = dependency('threads')
yaml_dep = dependency('yaml-0.1')
json_dep = dependency('jansson', version: '>= 2.14')
systemd_dep = dependency('libsystemd', version: '>= 239')
curl_dep = dependency('libcurl', version: '>= 7.76')
microhttpd_dep = dependency('libmicrohttpd')
gnutls_dep = dependency('gnutls')
sasl_dep = dependency('libsasl2')
kerberos_deps = [dependency('krb5-gssapi'), dependency('krb5')]
zookeeper_dep = cc.find_library('zookeeper_mt', has_headers: 'zookeeper/zookeeper.h', required: get_option('zookeeper'))
with_broker = zookeeper_dep.found()
zlib_dep = dependency('zlib')
lz4_dep = dependency('liblz4')
zstd_dep = dependency('libzstd')
snappy_dep = cc.find_library('snappy', has_headers: 'snappy-c.h')
unistring_dep = cc.find_library('unistring', has_headers: 'unistr.h')
if with_broker
    pcre2_dep = dependency('libpcre2-8')
    cjose_dep = dependency('cjose')
endif
math_dep = cc.find_library('m', required: false)

# Layers, bottom up: a module may include only from modules above its own line (tests/lint checks it).
subdir('broker/base')
subdir('broker/wire')
subdir('broker/transport')
subdir('broker/auth')
subdir('broker/net')
subdir('broker/http')
subdir('broker/client')
subdir('broker/zk')
subdir('broker/crash')
subdir('broker/mirror')
subdir('broker/security')
subdir('broker/backup')
subdir('broker/stop')
subdir('broker/controller/model')
subdir('broker/log')
if with_broker
    subdir('broker/principal')
    subdir('broker/health')
    subdir('broker/replica')
    subdir('broker/group')
    subdir('broker/txn')
    subdir('broker/controller')
    subdir('broker/api')
    subdir('broker/admin')
    subdir('broker')
endif
subdir('sidecar')
subdir('sidecar/cli')
subdir('units')
subdir('hooks')
subdir('manifests')
subdir('docs')

# The tests need the broker.
if get_option('tests') and with_broker
    cmocka_dep = dependency('cmocka')
    rdkafka_dep = dependency('rdkafka')
    subdir('tests')
endif
