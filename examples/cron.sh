#!/bin/sh
# A cron job that is installed on several hosts for availability, but runs only once:
#
#   0 3 * * *  /opt/jobs/cron.sh nightly-report /opt/jobs/report.sh
#
# The host that acquires the lock runs the job, and the others exit immediately. Clocks differ slightly between hosts
# and the job may finish quickly, so the lock is held for at least ten minutes, even if the job fails.
# Only a job that is stopped by a signal releases the lock early, so that the scheduler's retry runs it again.
set -u
lock=$1
shift

# Neither `holdfast` nor `node` is on cron's PATH. These are their locations after `npm install holdfast` in /opt/jobs.
PATH=/opt/jobs/node_modules/.bin:/usr/local/bin:$PATH
export PATH

# With -E 0, a host that does not get the lock exits with 0, so cron reports only real failures.
exec holdfast run "$lock" --at-least 10m --quiet -E 0 -- "$@"
