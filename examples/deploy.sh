#!/bin/sh
# A script that never runs concurrently, on any host: it acquires a lock and re-executes itself under it. If the lock is
# lost, `holdfast run` terminates the script and its child processes before another client can acquire the lock.
set -eu

if [ "${HOLDFAST_LOCK:-}" != deploy ]; then
  exec holdfast run deploy --wait 10m -- sh "$0" "$@"
fi

echo "deploying $1, with token $HOLDFAST_TOKEN"
sleep "${TAKES:-5}"
echo "deployed $1"
