#!/bin/sh
# Coalesces the triggers of a job: `coalesce.sh NAME COMMAND…`. One run is active, one trigger waits in a slot, and
# further triggers exit with 0 at once, because the waiting run will start after them.
# shellcheck disable=SC2016 # The inner shells expand the variables.
set -eu
lock=$1
shift

# A background process holds the slot until it is killed or this process has ended, and reports its token.
folder=$(mktemp -d)
mkfifo "$folder/token"
holdfast run "$lock/next" --wait 0 --quiet -E 0 --signal-group -- \
  sh -c 'echo "$HOLDFAST_TOKEN"; while kill -0 "$0" 2> /dev/null; do sleep 1; done' $$ > "$folder/token" &
holder=$!
read -r token < "$folder/token" || token=
rm -r "$folder"
if [ -z "$token" ]; then
  wait "$holder" # Fails unless another trigger holds the slot.
  echo "a run is already waiting"
  exit
fi

exec holdfast run "$lock" --quiet -- sh -c '
  holder=$1 token=$2
  shift 2
  kill "$holder"
  # A release can remain unconfirmed. Until the slot is free, triggers rely on this run starting after them.
  until holdfast check "$HOLDFAST_LOCK/next" "$token" > /dev/null; [ $? = 74 ]; do sleep 1; done
  exec "$@"
' sh "$holder" "$token" "$@"
