# Functions for the scripts that start engines.
# shellcheck shell=bash

# shellcheck source=.ci/lib.sh
. "$(dirname "$0")/../lib.sh"
[ -e /run/millrace-box ] || fail "run this script only with '.ci/sandbox/box in'"
# shellcheck disable=SC2034,SC2153 # 'quietly' uses it, and the box sets WORK.
work=$WORK

# Starts a daemon, which ends with the box. The first argument names its log.
start_daemon() {
    "${@:2}" </dev/null >>"$WORK/log/$1" 2>&1 &
}
