#!/usr/bin/env bash
# The steps of Systemd.test.ts, which runs this script inside the container.
set -Eeuo pipefail
trap 'journalctl --unit holdfast --no-pager >&2' ERR
ask() {
  node -e 'fetch(process.argv[1], JSON.parse(process.argv[2])).then((a) => a.text()).then(console.log)' "$1" "$2"
}
lock=http://127.0.0.1:8081/v1/locks/kept
until systemctl is-system-running --quiet 2>/dev/null; do sleep 0.1; done

ln -s /opt/holdfast/bin/holdfast.js /usr/local/bin/holdfast
cp /opt/holdfast/deploy/systemd/holdfast.service /etc/systemd/system
mkdir /etc/holdfast
# The node gets its key in a later step.
sed -e 's/^HOLDFAST_PEERS=.*/HOLDFAST_PEERS=node1@127.0.0.1:9081/' \
  -e 's/^HOLDFAST_CLUSTER_KEY_FILE=.*/HOLDFAST_INSECURE=true/' /opt/holdfast/deploy/systemd/holdfast.env \
  >/etc/holdfast/holdfast.env

systemctl start holdfast
holdfast init >/dev/null
acquire='{"method":"POST","headers":{"content-type":"application/json"},"body":"{\"ttlMs\":600000}"}'
until ask "$lock/acquire" "$acquire" | grep '"token":1,' >/dev/null; do sleep 0.1; done
echo "started and granted a lock"

systemctl kill --signal KILL --kill-whom main holdfast
until [ "$(systemctl show holdfast --property NRestarts,ActiveState --value | xargs)" = "1 active" ]; do sleep 0.1; done
until ask "$lock" '{}' | grep '"token":1,' >/dev/null; do sleep 0.1; done
echo "restarted after a kill and kept the lock"

pid=$(systemctl show holdfast --property MainPID --value)
systemctl reload holdfast
systemctl kill --signal HUP holdfast
sleep 1
ask "$lock" '{}' | grep '"token":1,' >/dev/null
[ "$(systemctl show holdfast --property MainPID --value)" = "$pid" ]
echo "kept running after a reload"

holdfast cluster-key new /etc/holdfast/cluster.pem >/dev/null
echo HOLDFAST_CLUSTER_KEY_FILE=/etc/holdfast/cluster.pem >>/etc/holdfast/holdfast.env
systemctl restart holdfast 2>/dev/null && exit 1
advice=$(journalctl --unit holdfast --output cat | grep --only-matching --max-count 1 'As root, run .*')
# shellcheck disable=SC2016 # The backticks are literal.
commands=$(grep --only-matching '`[^`]*`' <<<"$advice" | tr --delete '`')
[ "$(wc --lines <<<"$commands")" = 3 ]
eval "$commands"
systemctl start holdfast
until ask "$lock" '{}' | grep '"token":1,' >/dev/null; do sleep 0.1; done
echo "reported how to fix an unreadable key file, then started with the key and its data"

systemctl restart holdfast
systemctl is-active --quiet holdfast
systemctl stop holdfast
[ "$(systemctl show holdfast --property Result,ExecMainStatus --value | xargs)" = "success 0" ]
echo "stopped cleanly"
