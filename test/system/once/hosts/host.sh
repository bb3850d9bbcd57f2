#!/bin/sh
# A host of Once.test.ts. Its arguments are the `holdfast` command.
# shellcheck disable=SC2016 # The job's shell expands its variables.
work='echo "started $0 $HOLDFAST_TOKEN"; sleep 0.05; [ $((HOLDFAST_TOKEN % 7)) != 0 ] && echo "finished $0 $HOLDFAST_TOKEN"'
echo ready
while read -r key; do
  if "$@" run job --once "$key" --ttl 3s --quiet -- sh -c "$work" "$key" </dev/null; then
    echo "succeeded $key"
  else
    echo "failed $key"
  fi
done
