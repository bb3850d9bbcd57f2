#!/bin/sh
# Creates the service's user. It starts and restarts no node, because a cluster is upgraded one node at a time.
set -e
getent passwd holdfast >/dev/null ||
  useradd --system --user-group --home-dir /var/lib/holdfast --no-create-home --shell /usr/sbin/nologin holdfast
[ ! -d /run/systemd/system ] || systemctl daemon-reload
