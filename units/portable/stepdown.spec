# The tree is already stripped, and every version of rpm can read gzip.
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio

Name: stepdown
Version: %{package_version}
Release: %{package_release}
Summary: Graceful shutdown and rolling restarts for Kafka brokers
License: %{package_licences}
# The bundled libraries must not satisfy another package's dependencies.
AutoReqProv: no
Requires: glibc >= 2.28, systemd >= 239
Requires(post,preun): systemd
Recommends: ca-certificates

%description
The stepdown command and its sidecar, with their own libraries. The licences of
those are in /usr/share/doc/stepdown/bundled.

%install
cp -a %{_sourcedir}/tree/. %{buildroot}

%post
%include %{_sourcedir}/postinst

%preun
# The argument counts the versions that remain. An upgrade must keep the stop hook.
[ "$1" = 0 ] || exit 0
set -- remove
%include %{_sourcedir}/prerm

%files
%config(noreplace) /etc/needrestart/conf.d/stepdown.conf
/usr/bin/stepdown
/usr/sbin/stepdown-sidecar
/usr/lib/stepdown
/usr/lib/systemd/*/stepdown*
/usr/lib/sysusers.d/stepdown.conf
/usr/libexec/stepdown
/usr/share/ansible/roles/stepdown
/usr/share/bash-completion/completions/stepdown
/usr/share/doc/stepdown
/usr/share/man/*/stepdown*
/usr/share/stepdown
