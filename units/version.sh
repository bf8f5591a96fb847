# shellcheck shell=bash disable=SC2034
# Sets $time and $version for the packages of the tree in $root.
# The commit time makes the packages of a later commit an upgrade.
time=${SOURCE_DATE_EPOCH:-$(git -C "${root:?}" log -1 --format=%ct 2>/dev/null || date +%s)}
version=$(sed -n "s/^    version: '\(.*\)',$/\1/p" "$root/meson.build")+$(date -u -d "@$time" +%Y%m%d.%H%M%S)
