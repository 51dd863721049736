#!/bin/bash
# Usage: box.sh TOOLS DIRECTORY LOGS COMMAND...
# Runs a command in a box: network, mount, PID, IPC, UTS and cgroup namespaces with no link to the
# outside. When the command ends, the kernel ends every other process of the box.
# In the box, /var/log is LOGS, and /var/cache is DIRECTORY/cache, which is kept for the next run.
# /run/tools is TOOLS, and /run/package is DIRECTORY/package.
# Changes to /etc, /opt, /run and /var/lib are discarded.
set -euo pipefail
tools=$1 directory=$2 logs=$3
scratch=$directory/scratch

# Prints the directory name, the mount option and this process's path for each cgroup hierarchy.
hierarchies() {
  while IFS=: read -r _ name path; do
    name=${name:-unified}
    echo "${name#name=} $name $path"
  done < /proc/self/cgroup
}

# The new cgroups are below those of the caller, so that the caller's limits still apply.
create_cgroups() {
  while read -r folder _ path; do
    group=/sys/fs/cgroup/$folder${path%/}/box-$$
    mkdir "$group"
    groups+=("$group")
    # By default the whole box would get as much processor time as one busy thread beside it.
    [ ! -e "$group/cpu.shares" ] || echo 10240 > "$group/cpu.shares"
    [ "$folder" = cpuset ] || continue
    for file in cpuset.cpus cpuset.mems; do cat "$group/../$file" > "$group/$file"; done
  done < <(hierarchies)
}

clean_up() {
  rm -rf "$scratch" "$directory/pid"
  for group in "${groups[@]}"; do find "$group" -depth -type d -delete; done
}

mount_cgroups() {
  umount --lazy /sys
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  hierarchies | while read -r folder option _; do
    mkdir "/sys/fs/cgroup/$folder"
    if [ "$folder" = unified ]; then
      mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified
    else
      mount -t cgroup -o "${option/#name=/none,name=}" cgroup "/sys/fs/cgroup/$folder"
    fi
  done
}

# Only the sysctls of the box's own network stay writable.
protect_sysctls() {
  mount --bind /proc/sys /proc/sys
  mount --bind /proc/sys/net /proc/sys/net
  mount -o remount,bind,ro /proc/sys
  # The kubelet insists on setting these for the whole machine, so it gets copies.
  for name in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}; do
    cat "/proc/sys/$name" > "$scratch/${name##*/}"
    mount --bind "$scratch/${name##*/}" "/proc/sys/$name"
  done
}

mount_directories() {
  mount -t tmpfs tmpfs /run
  mount --bind "$scratch/lib" /var/lib
  mount --bind "$directory/cache" /var/cache
  mount --bind "$logs" /var/log
  mkdir /run/tools /run/package
  mount --bind -o ro "$tools" /run/tools
  mount --bind -o ro "$directory/package" /run/package
  for name in etc opt; do
    mount -t overlay -o "lowerdir=/$name,upperdir=$scratch/$name/upper,workdir=$scratch/$name/work" overlay "/$name"
  done
  rm -f /etc/{resolv.conf,hosts,machine-id}
  tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
  # The kubelet needs shared mounts. unshare has already cut their ties to the outside.
  mount --make-rshared /
}

create_network() {
  hostname binraft-box
  echo 'nameserver 10.244.0.1' > /etc/resolv.conf
  printf '127.0.0.1 localhost\n10.244.0.1 binraft-box\n' > /etc/hosts
  ip link set lo up
  # Without a fixed address, a bridge changes its address when a port is removed.
  ip link add pods address 02:00:00:00:00:01 type bridge
  ip address add 10.244.0.1/24 dev pods
  ip link set pods up
}

if [ "${BOX_STAGE:-}" = inside ]; then
  unset BOX_STAGE
  mount_cgroups
  protect_sysctls
  mount_directories
  create_network
  exec tini -- "${@:4}"
fi

[ -d /sys/fs/cgroup/unified ] || { echo 'A box needs cgroup v1 with a "unified" mount.' >&2; exit 2; }
exec 9> "$directory/lock"
flock --nonblock 9 || { echo "The box $directory is in use." >&2; exit 2; }
rm -rf "$scratch" "$logs"
mkdir -p "$scratch"/{lib,{etc,opt}/{upper,work}} "$directory/cache" "$logs"
groups=()
trap clean_up EXIT
create_cgroups
(
  for group in "${groups[@]}"; do echo $BASHPID > "$group/cgroup.procs"; done
  echo $BASHPID > "$directory/pid"
  exec env -i PATH="$PATH" HOME=/var/lib BOX_STAGE=inside setpriv --pdeathsig KILL \
    unshare --net --mount --pid --ipc --uts --cgroup --kill-child --mount-proc bash "$0" "$@"
)
