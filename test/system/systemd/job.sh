#!/usr/bin/env bash
# Runs the service, the timer and the crontab line of docs/develop/scheduled-job.md inside the container.
set -Eeuo pipefail
trap 'journalctl --unit invoices --unit cron --no-pager >&2; cat /tmp/log >&2' ERR
until systemctl is-system-running --quiet 2>/dev/null; do sleep 0.1; done
await() { until "$@"; do sleep 0.2; done; }
is_complete() { holdfast history invoices --json | tr --delete ' \n' | grep '"completions":\[{"runKey":"20..-..-.."' >/dev/null; }

ln -s /opt/holdfast/bin/holdfast.js /usr/bin/holdfast
ln -s /usr/local/bin/node /usr/bin/node
for host in 1 2 3; do echo "127.0.0.1 host$host.internal"; done >>/etc/hosts
export HOLDFAST_NODES=127.0.0.1:7081
systemd-run --quiet --setenv HOLDFAST_BOOTSTRAP=auto holdfast start --node-id a --peers a@127.0.0.1:9081
mkdir /opt/jobs
# The job logs each SIGTERM, and exits with 0 three seconds after the first, or at once if /tmp/quick exists.
cat >/opt/jobs/invoices.sh <<'END'
#!/usr/local/bin/node
const log = (line) => fs.appendFileSync("/tmp/log", `${line}\n`), fs = require("node:fs")
process.on("SIGTERM", () => (log("SIGTERM"), setTimeout(process.exit, 3000)))
log("started")
if (!fs.existsSync("/tmp/quick")) setInterval(() => {}, 1000)
END
chmod +x /opt/jobs/invoices.sh
cp /opt/holdfast/examples/scheduled-job/invoices.{service,timer} /etc/systemd/system
mkdir /etc/systemd/system/invoices.{service,timer}.d

# The second mode is systemd's default, which signals every process.
for setting in "" KillMode=control-group; do
  printf '[Service]\n%s\n' "$setting" >/etc/systemd/system/invoices.service.d/test.conf
  systemctl daemon-reload
  : >/tmp/log
  systemctl start invoices
  await grep --quiet started /tmp/log
  systemctl stop invoices
  [ "$(xargs </tmp/log)" = "started SIGTERM" ]
  [ "$(systemctl show invoices --property ExecMainStatus --value)" = 76 ]
done
echo "a stopped job got one SIGTERM, and did not complete its key"

touch /tmp/quick
: >/tmp/log
printf '[Timer]\nOnCalendar=*:*:0/5\nAccuracySec=1\n' >/etc/systemd/system/invoices.timer.d/test.conf
systemctl enable --quiet --now invoices.timer
await sh -c 'journalctl --unit invoices | grep "already completed" >/dev/null'
systemctl disable --quiet --now invoices.timer
systemctl stop invoices
is_complete
[ "$(cat /tmp/log)" = started ]
echo "the timer ran the job once"

holdfast forget invoices >/dev/null
: >/tmp/log
# shellcheck disable=SC2016 # The backticks are literal.
sed -n '/^```crontab$/,/^```$/{/```/d; s/^0 3 /* * /; p}' /opt/holdfast/docs/develop/scheduled-job.md | crontab -
await is_complete
[ "$(cat /tmp/log)" = started ]
echo "cron ran the job"
