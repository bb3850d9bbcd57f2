#!/bin/sh
# Runs Terraform under a lock, for a backend without state locking: use `terraform.sh apply` instead of `terraform apply`.
# The locking protocol of Terraform's `http` backend is not compatible with Holdfast, so do not set `lock_address`.
#
# A concurrent run exits immediately with code 75 and names the holder. Set WAIT=10m to wait instead.
# In place of `terraform force-unlock`, run `holdfast free tfstate/prod`, which stops the running Terraform gracefully.
#
# Terraform needs its providers to record what it has created, and they get SIGTERM halfway to the end of the lock. The
# long TTL leaves them three minutes after `holdfast free`, or more with `--within 1h`, and one minute in an outage.
set -eu
state=tfstate/prod # must be the same for everyone who changes this state

exec holdfast run "$state" --ttl 10m --wait "${WAIT:-0}" -- terraform "$@"
