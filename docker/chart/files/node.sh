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

# Changes nothing if this node is a voter already.
add() { until rast members add $id --url "$(url $id)" --role voter --endpoints "$endpoints" >&2; do sleep 1; done; }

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

stop() {
    # A removed node refuses requests, so the service must drop it first. Founders wait too: if all pods stop together,
    # the removals need them.
    sleep 3
    [ $id -gt $founders ] || return 0
    # The leader makes one change at a time.
    for _ in {1..8}; do
        if rast members remove $id --endpoints "$endpoints,$(url $id)"; then return; fi
        sleep 0.5
    done
    return 1
}

"$@"
