#!/usr/bin/env bash
# A contender of check-locks that uses only curl. It moves on to the next node after any failure.
set -u
IFS=, read -ra nodes <<<"$RAST_ENDPOINTS"
ask() { # PATH OPTION…
    curl -sf --cacert "$RAST_CACERT" ${RAST_TOKEN:+--oauth2-bearer "$RAST_TOKEN"} "${nodes[0]}$1" "${@:2}"
}
next_node() {
    nodes=("${nodes[@]:1}" "${nodes[0]}")
    sleep 0.1
}

while true; do
    until lock=$(ask '/lock/shared?ttl=5s&wait=10s' -m 12 -d curl); do next_node; done
    jq .revision <<<"$lock"
    read -r _
    stopped=$?
    for _ in "${nodes[@]}"; do
        ask "/leases/$(jq -r .lease <<<"$lock")" -m 2 -X DELETE -o /dev/null && break
        next_node
    done
    [ "$stopped" = 0 ] || exit 0
done
