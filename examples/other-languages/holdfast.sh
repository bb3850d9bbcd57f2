#!/bin/sh
# Acquires, renews and releases a Holdfast lock with curl (7.76 or later). It uses only the first node in HOLDFAST_HTTP;
# `holdfast run` adds failover and automatic renewal. A secure cluster also needs HOLDFAST_KEY and HOLDFAST_CERTIFICATE.
# The key and the session ID never appear in arguments, which other users of the machine can see.
set -eu
[ $# -gt 0 ] || { echo "usage: $0 LOCK" >&2; exit 1; }
name=$1
node=${HOLDFAST_HTTP:-http://127.0.0.1:8081}
node=${node%%,*}
key=
case $node in https:*) key=${HOLDFAST_KEY:+"authorization: Bearer $HOLDFAST_KEY"} ;; esac

ask() {
  if [ -n "${HOLDFAST_CERTIFICATE:-}" ]; then
    set -- --cacert "$HOLDFAST_CERTIFICATE" --connect-to "holdfast:443:${node#https://}" "https://holdfast/v1/$1"
  else
    set -- "$node/v1/$1"
  fi
  curl --silent --show-error --fail-with-body --header @/dev/fd/3 --data @- "$@" 3<<END
content-type: application/json
$key
END
}

field() {
  sed "s/.*\"$1\":\"\{0,1\}\([^\",}]*\).*/\1/"
}

wanted="{\"name\": \"$name\", \"ttlMs\": 60000, \"waitMs\": 10000, \"label\": \"curl\"}"
grant=$(echo "$wanted" | ask locks/acquire) || { echo "$grant" >&2; exit 1; }
session=$(echo "$grant" | field session)
token=$(echo "$grant" | field token)
echo "has the lock, with token $token"
echo "{\"session\": \"$session\"}" | ask sessions/renew # every 20 seconds, for as long as you need the lock
echo "{\"name\": \"$name\", \"session\": \"$session\", \"token\": $token}" | ask locks/release
