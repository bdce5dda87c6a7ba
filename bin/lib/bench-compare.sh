# Sourced by bin/bench: compares the brokers of this checkout with those of an earlier commit.
# shellcheck shell=bash disable=SC2154 # bin/bench sets out.

usage() {
  cat <<'TEXT'
Usage: bin/bench compare REVISION [OPTION...]

Builds REVISION, and runs ten headline cases on its brokers and on those of this checkout, in turn. It takes about 15
minutes. Both use the clients of this checkout. The warm-up is short, so use the ratios and not the figures.

The options are those of 'bin/bench writes', such as --runs 5. The build is kept in tests/benchmarks/target/compare.
TEXT
}

case "${1:-}" in
  -h | --help) usage && exit 0 ;;
  "" | -*) usage >&2 && exit 2 ;;
esac
commit=$(git rev-parse --verify --quiet "$1^{commit}") || { echo "bench: '$1' is not a commit" >&2 && exit 2; }
shift

baseline=$MILLRACE_HOME/tests/benchmarks/target/compare/$commit
if [ ! -f "$baseline/target/millrace-built" ]; then
  mkdir -p "$baseline"
  git archive "$commit" | tar -x -C "$baseline"
  MILLRACE_SKIP_BUILD="" "$baseline/bin/millrace" --version
fi
MILLRACE_SKIP_BUILD=1 "$baseline/bin/millrace" class-archives

status=0
# Usage: compare NAME SYSTEMS SCENARIOS OPTION...
compare() {
  echo "== $1: $3"
  MILLRACE_SKIP_BUILD=1 BENCH_OUT="$out/$1" bin/bench --baseline "$baseline" --systems "$2" --scenarios "$3" \
    --runs 2 --seconds 4 --warm-up 1 --first-warm-up 8 --megabytes 200 "${@:4}" || status=1
}
compare java-client millrace,millrace-baseline 1KiB-12p,read-12p,queues,latency,queue-100 "$@"
compare kafka-client millrace-kafka,millrace-baseline-kafka keyed-100p,queues,transactions,queue-200 "$@"
compare secure millrace-secure,millrace-baseline-secure 1KiB-12p "$@"
exit "$status"
