# Saves a backup in /backups, then deletes all but the newest $KEEP. A failed backup deletes nothing.
# shellcheck shell=sh
set -eu
cd /backups
holdfast snapshot save "$RELEASE-$(date -u +%Y%m%dT%H%M%SZ).backup"
# The names sort by time, oldest first.
set -- "$RELEASE"-????????T??????Z.backup
while [ "$#" -gt "$KEEP" ]; do
  rm "$1"
  shift
done
