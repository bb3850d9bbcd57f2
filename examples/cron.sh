#!/bin/sh
# A daily cron job that is installed on several hosts for availability, but succeeds only once a day:
#
#   0 3 * * *  /opt/jobs/cron.sh nightly-report /opt/jobs/report.sh
#
# One host runs the job, and the others wait. They exit with 0 if it succeeds, and otherwise the next one runs it.
# The run key is the date in cron's own time zone, which must be the same on all hosts.
set -u
lock=$1
shift

# With --quiet, cron reports only failures. --wait also covers a cluster that is unreachable at the scheduled time.
exec holdfast run "$lock" --once "$(date +%F)" --wait 6h --quiet -- "$@"
