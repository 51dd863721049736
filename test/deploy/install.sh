#!/bin/bash
# Usage: install.sh CACHE [--virtual-machine]
# Installs Kubernetes, Docker, MySQL and a Debian root file system in CACHE, unless they are
# there already. The option adds QEMU and a root with a kernel. Needs Debian 12, root and micromamba.
set -euo pipefail
cache=$1

# Runs a command that fills the folder CACHE/NAME, unless the same command has done so before.
cached() {
  local folder=$cache/$1
  shift
  [ "$(cat "$folder.complete" 2> /dev/null)" != "$*" ] || return 0
  echo "Installing $folder"
  rm -rf "$folder" "$folder.complete"
  "$1" "$folder" "${@:2}" > /dev/null
  echo "$*" > "$folder.complete"
}

from_conda() {
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$@"
}

# An ordinary installation of these packages would start their daemons on this machine.
unpack_debian() (
  mkdir "$1"
  cd "$1"
  apt-get -qq -o APT::Sandbox::User=root download "${@:2}"
  for package in *.deb; do dpkg --extract "$package" .; done
  rm ./*.deb
)

# Downloads packages, and those of their dependencies that the Debian root lacks.
download_for_root() {
  mkdir -p "$1/partial"
  apt-get -qq -o APT::Sandbox::User=root -o Dir::State::status="$cache/root/var/lib/dpkg/status" \
    -o Dir::Cache::archives="$1" -o Debug::NoLocking=true \
    install --download-only --no-install-recommends "${@:2}"
}

debian_root() {
  # In a namespace of its own, an interrupted run leaves nothing mounted.
  unshare --mount debootstrap --variant=minbase --include="$2" bookworm "$1"
  rm -rf "$1"/var/{cache/apt,lib/apt/lists} "$1"/usr/share/{doc,locale,man}
}

mkdir -p "$cache"
exec 9> "$cache/install.lock"
flock 9

packages=(debootstrap iproute2 iptables libdevmapper1.02.1 nftables openssl rpm systemd-container tini)
[ $# = 1 ] || packages+=(e2fsprogs qemu-system-x86 swtpm)
if ! dpkg --status "${packages[@]}" > /dev/null 2>&1; then
  apt-get -qq update
  DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=600 install --no-install-recommends \
    "${packages[@]}" > /dev/null
fi

cached debian unpack_debian containerd containernetworking-plugins docker.io runc
cached conda from_conda kubernetes-{server,node,client}=1.34.3 etcd=3.4.16 coredns=1.8.4 \
  kubernetes-helm=3.19.0 docker-compose minio-server
cached mysql from_conda mysql-server=8.4.0 mysql-client=8.4.0
cached mysql-9 from_conda mysql-server=9.6.0 mysql-client=9.6.0
cached root debian_root systemd,dbus,sudo,procps,iproute2,tzdata,haproxy,libaio1,libatomic1,libnuma1,\
libncurses6,openssl,xz-utils,prometheus,prometheus-alertmanager,rpm
cached host-tools download_for_root needrestart rsyslog
[ $# = 1 ] || cached machine debian_root systemd-sysv,dbus,udev,sudo,e2fsprogs,linux-image-cloud-amd64,\
cryptsetup-bin,libatomic1,tpm2-tools
