#!/usr/bin/env bash
# The assertions of try-containers and try-chart. The caller sets `scratch` to a temporary folder.
# shellcheck disable=SC2154

say() { printf '%s: %s\n' "${0##*/}" "$*" >&2; }
fail() {
    say "FAILED: $*"
    exit 1
}

# until_true SECONDS WHAT COMMAND…: repeats the command until it succeeds.
until_true() {
    local deadline=$((SECONDS + $1)) what=$2
    shift 2
    until "$@" >"$scratch/last" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { tail -3 "$scratch/last" >&2 && fail "timeout: $what"; }
        sleep 0.2
    done
    say "  passed: $what"
}

refused() { ! "$@"; }

# refuses REASON WHAT COMMAND…: checks that a command fails, and prints the reason.
refuses() {
    local reason=$1 what=$2 got
    shift 2
    if got=$("$@" 2>&1) || [[ $got != *"$reason"* ]]; then fail "$what: $got"; fi
    say "  passed: $what"
}

# expect TEXT WHAT COMMAND…: checks the exact output of a command.
expect() {
    local expected=$1 what=$2 got
    shift 2
    got=$("$@" 2>&1) || fail "$what: $got"
    [ "$got" = "$expected" ] || fail "$what: '$got', not '$expected'"
    say "  passed: $what"
}

# manual HEADING: prints the commands below this heading of containers.md.
manual() {
    awk -v heading="$1" '/^```/ { code = !code; next } !code && /^#/ { sub(/^#+ /, ""); here = $0 == heading }
        here && code { print; found = 1 } END { exit !found }' "$root/docs/operations/containers.md"
}
