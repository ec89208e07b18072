#!/usr/bin/env bash
# Stands in for kubectl in scaling.rs. Each pod is a real node, whose process ID is in a file next to this one.
set -euo pipefail
cd "$(dirname "$0")"
[ "$1 $2" = "--namespace sojourn" ]
shift 2
case "$1 $2" in
"exec sojourn-0") exec "$SOJOURN" "${@:7}" ;;
"get statefulset") cat replicas ;;
"get persistentvolumeclaims") printf '%s\n' persistentvolumeclaim/* ;;
"delete persistentvolumeclaim/"*) rm "$2" ;;
"scale statefulset")
    for ((pod = $7; pod < $5; pod++)); do kill "$(cat "pid-$pod")"; done
    echo "$7" >replicas
    # The change has been made, but its response is lost.
    echo "connection lost" >&2
    exit 1
    ;;
*) exit 2 ;;
esac
