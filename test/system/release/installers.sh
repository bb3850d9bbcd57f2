#!/usr/bin/env bash
# The steps of Installers.ts, which runs this script as root in a Debian container that has systemd and no Node.
set -Eeuo pipefail
trap 'echo "Line $LINENO failed: $BASH_COMMAND" >&2; journalctl --unit holdfast --no-pager >&2' ERR
fails() { ! "$@"; }
main_pid() { systemctl show holdfast --property MainPID --value; }
until systemctl is-system-running --quiet 2>/dev/null; do sleep 0.1; done
fails command -v node
(cd /installers && sha256sum --check --quiet SHA256SUMS)
cd "$(mktemp --directory)"

# Installing starts no node.
dpkg --install /installers/holdfast_*_"$(dpkg --print-architecture)".deb
fails systemctl is-active --quiet holdfast
fails systemctl is-enabled --quiet holdfast
bash -c '. /usr/share/bash-completion/completions/holdfast && complete -p holdfast'

# A secure node.
holdfast cluster-key new cluster.pem
install --owner holdfast --mode 400 cluster.pem /etc/holdfast/cluster.pem
sed -i 's/^HOLDFAST_PEERS=.*/HOLDFAST_PEERS=node1@127.0.0.1:9081/' /etc/holdfast/holdfast.env
systemctl enable --now holdfast
export HOLDFAST_NODES=127.0.0.1:7081
HOLDFAST_CLUSTER_KEY_FILE=cluster.pem holdfast init
key=$(HOLDFAST_CLUSTER_KEY_FILE=cluster.pem holdfast key new worker --allow 'acquire:jobs/*')
fails holdfast run jobs/a -- true
export HOLDFAST_KEY=$key
holdfast acquire jobs/kept --ttl 1h --json

# The archive, through a symbolic link, from a directory that its user cannot write, and with cron's environment.
mkdir /opt/holdfast
tar -xzf /installers/holdfast-*-linux-"$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')".tar.gz \
  -C /opt/holdfast --strip-components 1
ln -s /opt/holdfast/bin/holdfast /usr/local/bin/from-archive
options='--require /missing.js --an-option-of-another-node'
for program in /usr/local/bin/from-archive holdfast; do
  environment=$(cd / && runuser --user nobody -- env -i PATH=/usr/bin:/bin NODE_OPTIONS="$options" \
    HOLDFAST_NODES="$HOLDFAST_NODES" HOLDFAST_KEY="$key" "$program" run jobs/a -- env)
  grep -qx "NODE_OPTIONS=$options" <<<"$environment"
  grep -qx PATH=/usr/bin:/bin <<<"$environment"
  fails grep -E '^HOLDFAST_(OWN_NODE|JOB_NODE_OPTIONS)' <<<"$environment"
done

# A job under nohup still ignores SIGHUP.
nohup holdfast run jobs/a -- sh -c 'kill -HUP $$; echo survived' </dev/null | grep survived

# An upgrade keeps the configuration and the lock, and leaves the restart to the operator.
dpkg-deb --raw-extract /installers/holdfast_*_"$(dpkg --print-architecture)".deb next
sed -i 's/^Version: .*/&+1/' next/DEBIAN/control
dpkg-deb -Znone --build next next.deb
before=$(main_pid)
dpkg --install next.deb
[ "$(main_pid)" = "$before" ]
grep -q node1@127.0.0.1 /etc/holdfast/holdfast.env
systemctl restart holdfast
holdfast locks jobs/ | grep jobs/kept

# Not even a purge deletes the data or the key.
dpkg --purge holdfast
fails systemctl is-active --quiet holdfast
[ ! -e /usr/lib/holdfast ]
[ -s /var/lib/holdfast/log.sqlite ]
cmp cluster.pem /etc/holdfast/cluster.pem
echo "All steps have passed"
