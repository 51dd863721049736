#!/bin/bash
# Usage, in a box: unshare --mount --propagation slave boot-host.sh NAME ADDRESS ROOT [OPTION...]
# Boots systemd on an overlay of ROOT, as a host on the box's bridge. The options are for
# systemd-nspawn. A later boot under the same name finds the files of the earlier one.
set -euo pipefail
name=$1 address=$2 root=$3
host=/var/lib/hosts/$name

# With cgroup v2 alone, systemd mounts no further controllers.
umount --lazy /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mkdir -p "$host"/{upper,work,root} "/sys/fs/cgroup/$name-$$"
echo $$ > "/sys/fs/cgroup/$name-$$/cgroup.procs"
mount -t overlay -o "lowerdir=$root,upperdir=$host/upper,workdir=$host/work" overlay "$host/root"

etc=$host/root/etc
echo "$name" > "$etc/hostname"
md5sum <<< "$name" | cut -c -32 > "$etc/machine-id"
cp --remove-destination /etc/{hosts,resolv.conf} "$etc"
# These would act on the whole machine, or look for the internet.
for unit in {apt-daily,apt-daily-upgrade,fstrim,e2scrub_all}.timer \
  {e2scrub_reap,haproxy,prometheus,prometheus-alertmanager,systemd-sysctl,systemd-binfmt}.service; do
  ln -sf /dev/null "$etc/systemd/system/$unit"
done

network=$name-$$
ip link delete "$name" 2> /dev/null || true
ip netns add "$network"
ip link add "$name" type veth peer name eth0 address "02:00:00:00:01:${address##*.}" netns "$network"
ip link set "$name" master pods up
ip -n "$network" address add "$address/24" dev eth0
for link in lo eth0; do ip -n "$network" link set "$link" up; done

exec systemd-nspawn --boot --directory "$host/root" --machine "$name" --register=no --keep-unit \
  --link-journal=no --resolv-conf=off --console=passive \
  --network-namespace-path="/run/netns/$network" "${@:4}"
