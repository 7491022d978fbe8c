#!/bin/bash
# Makes the members follow the pods: `node.sh start OPTION…` runs a node, and `node.sh stop` precedes its SIGTERM.
#
# The first three pods found the cluster, and stay members. Each further one is a member only while it runs, because a
# pod cannot tell whether it will return. The leader refuses every change that would lose the quorum.
set -euo pipefail
founders=3
id=$((${HOSTNAME##*-} + 1))
url() { echo "https://${HOSTNAME%-*}-$(($1 - 1)).$PEER_DOMAIN:8001"; }
endpoints=$(url 1),$(url 2),$(url 3)

# Changes nothing if this node is a voter already. While a new cluster starts, failures are normal.
add() {
    local output
    until output=$(rast members add $id --url "$(url $id)" --role voter --endpoints "$endpoints" 2>&1); do
        [ $SECONDS -lt 60 ] || echo "$output" >&2
        sleep 1
    done
}

start() {
    local members=(--join "$endpoints" --role voter)
    [ $id -gt $founders ] || members=(--peers "1=$(url 1),2=$(url 2),3=$(url 3)")
    if [ $id -gt $founders ] && [ ! -e /data/rast.json ]; then
        # --join refuses an id that was removed.
        add
    else
        # The quorum may need this node first.
        add &
    fi
    exec rast serve --id $id --advertise "$(url $id)" "${members[@]}" "$@"
}

leave() {
    [ $id -gt $founders ] || return 1
    # The leader makes one change at a time.
    for _ in {1..8}; do
        rast members remove $id --endpoints "$endpoints,$(url $id)" && return
        # Status 3: there is no leader. If the others have stopped too, none will come.
        [ $? -ne 3 ] || is_in_use || return 1
        sleep 0.5
    done
    return 1
}

# Whether the leader has a healthy majority without this node.
is_spare() {
    local table member role healthy voters=0 others=0
    table=$(rast members) || return 1
    while read -r member role healthy _; do
        [ "$role" = voter ] || continue
        voters=$((voters + 1))
        if [ "$member" != $id ] && [ "$healthy" = yes ]; then others=$((others + 1)); fi
    done <<<"$table"
    [ $((2 * others)) -gt $voters ]
}

# Whether this node is part of a quorum that a pod serves which is not stopping too.
is_in_use() { rast health --ready && getent hosts "${HOSTNAME%-*}-ready.$NAMESPACE.svc"; }

stop() {
    # A removed node refuses requests, so the service must drop it first. Founders wait too: if all pods stop together,
    # the removals need them.
    sleep 3
    # A rolling update stops this pod even while one with a lower number is down. So it stays while the quorum needs it.
    local misses=0
    until leave || is_spare; do
        # An election or a lost DNS query must not end the wait.
        if is_in_use; then misses=0; elif [ $((++misses)) -eq 3 ]; then return; fi
        sleep 2
    done
}

"$@"
