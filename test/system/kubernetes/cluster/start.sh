#!/usr/bin/env bash
# `start.sh DIRECTORY COMMAND...` runs a one-machine Kubernetes cluster until COMMAND, which runs inside it, exits.
#
# The cluster has its own network, mount, PID, IPC, UTS and cgroup namespaces, has no route out, and cannot change the
# machine's sysctls. DIRECTORY has the files that Cluster.ts prepares, and is mounted at /run/cluster.
set -euo pipefail
directory=$1
address=10.244.0.1
controllers=(cpu cpuacct cpuset memory devices freezer blkio pids systemd)
[ ! -e /sys/fs/cgroup/cgroup.controllers ] || controllers=()
groups=()

create_group() { mkdir "$1/holdfast-$$" && groups+=("$1/holdfast-$$"); }

create_groups() {
  # With cgroup v2, the caller's group has processes, and therefore cannot pass controllers to a child.
  [ ${#controllers[@]} -gt 0 ] || create_group /sys/fs/cgroup
  for name in "${controllers[@]}"; do
    parent=/sys/fs/cgroup/$name$(grep -E "[:=]$name:" /proc/self/cgroup | cut -d: -f3)
    create_group "$parent"
    case $name in
      # By default, all processes of the cluster together would get the CPU share of a single process.
      cpu) echo 4096 >"${groups[-1]}/cpu.shares" ;;
      cpuset) for file in cpus mems; do cat "$parent/cpuset.$file" >"${groups[-1]}/cpuset.$file"; done ;;
    esac
  done
}

clean_up() {
  for pid in $(jobs -pr); do kill -KILL "$pid"; done
  for group in "${groups[@]}"; do
    for _ in {1..50}; do
      find "$group" -depth -type d -delete 2>/dev/null && break
      sleep 0.2
    done
  done
}

outside() {
  trap clean_up EXIT
  create_groups
  # Only PID 1 joins the groups. With cgroup v2, it must leave no process behind when it moves to a child group.
  # shellcheck disable=SC2016
  local join='for group in $CGROUPS; do echo 0 >"$group/cgroup.procs"; done; exec unshare --cgroup bash "$@"'
  env -i HOME=/run/cluster PATH="$PATH:/usr/sbin" CGROUPS="${groups[*]}" \
    unshare --net --mount --pid --ipc --uts --fork --kill-child --mount-proc sh -ec "$join" sh "$0" "$@" <&0 &
  wait $!
}

isolate_files() {
  mount -t tmpfs tmpfs /run
  mount --mkdir --bind "$directory" /run/cluster
  cd /run/cluster
  mkdir lib log
  mount --bind lib /var/lib
  mount --bind log /var/log
  mount --bind /dev/null /dev/kmsg
  echo "nameserver $address" >resolv.conf
}

isolate_kernel() {
  umount --recursive --lazy /sys/fs/cgroup
  mount -t sysfs sysfs /sys
  mount -o remount,bind,ro /sys
  if [ ${#controllers[@]} -gt 0 ]; then
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for name in "${controllers[@]}"; do
      mount --mkdir -t cgroup -o "${name/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$name"
    done
  else
    mount -t cgroup2 cgroup /sys/fs/cgroup
    mkdir /sys/fs/cgroup/init
    echo 0 >/sys/fs/cgroup/init/cgroup.procs
  fi
  # The kubelet requires six machine-wide sysctls, and reads their values from plain files here. Only the network
  # settings of the namespace are writable.
  mount --bind /proc/sys /proc/sys
  mount --bind /proc/sys/net /proc/sys/net
  mount -o remount,bind,ro /proc/sys
  for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    echo "${pair#*=}" >"/run/${pair##*/}"
    mount --bind "/run/${pair##*/}" "/proc/sys/${pair%=*}"
  done
}

create_network() {
  hostname machine
  ip link set lo up
  ip link add cni0 address 02:00:00:00:00:01 up type bridge
  ip address add $address/24 dev cni0
  ip route add 10.96.0.0/24 dev cni0
}

start() { "$@" >"log/$1.log" 2>&1 & }

await() {
  local deadline=$((SECONDS + 180))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { tail -n 5 log/*.log >&2 && return 1; }
    sleep 1
  done
}

inside() {
  isolate_files
  isolate_kernel
  mount --make-rshared /
  create_network
  local api=(--kubeconfig /run/cluster/internal.kubeconfig)
  start containerd --config containerd.toml
  start etcd --data-dir /run/etcd
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address --cert-dir . \
    --service-cluster-ip-range 10.96.0.0/24 --token-auth-file tokens.csv --authorization-mode RBAC \
    --service-account-issuer https://kubernetes.default.svc.cluster.local --service-account-key-file signing.pem \
    --service-account-signing-key-file signing.pem --kubelet-preferred-address-types InternalIP
  await ctr --address /run/cluster/containerd.sock --namespace k8s.io images import images.tar
  await kubectl "${api[@]}" get --raw /readyz
  start kube-controller-manager "${api[@]}" --leader-elect=false --secure-port 0 --root-ca-file apiserver.crt \
    --flex-volume-plugin-dir plugins
  start kube-scheduler "${api[@]}" --leader-elect=false --secure-port 0
  start kubelet "${api[@]}" --config kubelet.yaml --node-ip $address --oom-score-adj 0
  # By default, kube-proxy resizes the machine's connection table.
  start kube-proxy "${api[@]}" --cluster-cidr 10.244.0.0/24 --conntrack-max-per-core 0 --oom-score-adj 0
  start coredns -conf Corefile
  await kubectl "${api[@]}" wait --for condition=Ready node/machine
  "${@:2}"
}

if [ $$ = 1 ] && [ -n "${CGROUPS:-}" ]; then inside "$@"; else outside "$@"; fi
