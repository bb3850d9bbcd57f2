#!/bin/sh
# Runs a scheduled job on one host, while the others wait to take over. A marker lock records a complete run.
export MARKER="statements/$1/done" MARKER_HOLD=2h
shift
# `holdfast run` exits with 69 if no node is reachable when it starts, so wait for the cluster first.
for _ in $(seq 60); do
  holdfast locks "$MARKER" > /dev/null
  [ $? = 69 ] || break
  sleep 5
done
exec holdfast run statements --wait 30m --quiet -- sh -ec '
  trap "exit 143" TERM # The shell exits only after its running command has ended.
  held=$(holdfast locks "$MARKER" --json)
  case $held in *"$MARKER"*) echo "the run is complete"; exit; esac
  # Fails before the work if the cluster would reject the hold of the marker, whose limit is that of a TTL.
  holdfast run statements/probe --shared --wait 0 --ttl "$MARKER_HOLD" -- true
  ./send-statements.sh "$@"
  holdfast run "$MARKER" --wait 0 --at-least "$MARKER_HOLD" -- true
' sh "$@"
