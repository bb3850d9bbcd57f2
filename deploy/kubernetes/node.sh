# `start` runs this pod's node, and `leave` is its preStop hook. The pod's name determines its role: holdfast-0,
# holdfast-1 and holdfast-2 bootstrap the cluster, and additional pods are members only while they run.
# shellcheck shell=sh disable=SC3028 # The container runtime sets HOSTNAME.
set -u
service="${HOSTNAME%-*}"
number="${HOSTNAME##*-}"
# Nodes advertise their names to clients, which may be in other namespaces.
domain="$service.$POD_NAMESPACE.svc"
nodes="$domain:7081"
data="$HOLDFAST_DATA_DIR"
restored="$data/restored"
founders=3
key=/etc/holdfast-key/cluster.pem
if [ -e "$key" ]; then export HOLDFAST_CLUSTER_KEY_FILE="$key"; fi

peers=
for at in $(seq 0 $((founders - 1))); do
  peers="$peers${peers:+,}$service-$at@$service-$at.$domain:9081"
done

members=
look() { members=$(holdfast members list --json --nodes "$nodes" 2>/dev/null); }
has_leader() { echo "$members" | grep -q '"leaderId": *"'; }
is_member() { echo "$members" | grep -q "\"nodeId\": *\"$HOSTNAME\""; }

# Removes the additional members whose pods are gone. A pod cannot leave without a quorum, as when all pods stop at
# once, and three nodes that share five votes tolerate no failure. Only existing pods have DNS records.
remove_absent_members() {
  pods=0
  is_checked=false
  while sleep 5; do
    previous=$pods
    pods=$(getent hosts "$domain" 2>/dev/null | wc -l)
    if [ "$pods" -lt "$previous" ]; then is_checked=false; fi
    # With too few records, either the cluster is stopped or DNS is down.
    if "$is_checked" || [ "$pods" -lt "$founders" ] || ! look || ! has_leader; then continue; fi
    names=$(echo "$members" | sed -n "s/.*\"nodeId\": *\"\($service-[0-9][0-9]*\)\".*/\1/p")
    # A cached record can outlive its pod, so the check is repeated until there is a pod for every member.
    if [ "$(echo "$names" | wc -l)" -le "$pods" ]; then
      is_checked=true
      continue
    fi
    for name in $names; do
      if [ "${name##*-}" -ge "$founders" ] && ! getent hosts "$name.$domain" >/dev/null; then
        holdfast members remove "$name" --nodes "$nodes"
      fi
    done
  done
}

start() {
  join=
  if [ "$number" -ge "$founders" ]; then
    join=--join
    peers="$peers,$HOSTNAME@$HOSTNAME.$domain:9081"
    look
    # A node that was removed rejoins without its log. The issuers' keys are kept, because the issuers may be down.
    if has_leader && ! is_member; then
      find "$data" -mindepth 1 -maxdepth 1 ! -name issuer-keys.json ! -name lost+found -exec rm -rf {} +
    fi
  fi
  if [ "$number" -eq 0 ]; then remove_absent_members & fi
  if [ -d "$restored" ]; then export HOLDFAST_DATA_DIR="$restored"; fi
  export HOLDFAST_SHUTDOWN_DRAIN_MILLIS="${HOLDFAST_SHUTDOWN_DRAIN_MILLIS:-30000}"
  exec holdfast start --node-id "$HOSTNAME" --peers "$peers" $join
}

# Waits while the link between two other nodes has a diagnosis. Both can be ready because they reach this node, but
# without this node they may have no quorum.
await_links() {
  while holdfast status --json --nodes 127.0.0.1:7081 2>/dev/null | tr -d ' \n' | tr '{}' '[\n*]' |
    grep -F '"cause":"link"' | grep -F '"peer":' | grep -qvF "\"$HOSTNAME\""; do
    sleep 1 || return 0
  done
}

# Kubernetes kills the node when the pod's grace period ends, and the node needs up to 40 seconds of it to stop.
leave() {
  # Services keep routing requests to this pod for a few more seconds.
  sleep 5
  if [ "$number" -lt "$founders" ]; then
    timeout 20 sh "$0" await_links
    return
  fi
  # A pod cannot know whether it will return, and the cluster must not count on one that does not.
  # shellcheck disable=SC2016 # The inner shell expands its arguments.
  timeout 20 sh -c 'until holdfast members remove "$0" --nodes "$1"; do sleep 2; done' "$HOSTNAME" "$nodes"
}

"$@"
