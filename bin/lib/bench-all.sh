# Sourced by bin/bench: runs the published benchmarks, and fills in tests/benchmarks/results-template.txt.
# shellcheck shell=bash disable=SC2154 # bin/bench sets java.

suites=()
declare -A minutes commands full_options quick_options
# Usage: suite NAME EXPECTED_MINUTES FULL_OPTIONS QUICK_OPTIONS ARGUMENT...
suite() {
  suites+=("$1")
  minutes[$1]=$2 full_options[$1]=$3 quick_options[$1]="--runs 1 $4" commands[$1]="${*:5}"
}

brief='--seconds 1 --warm-up 1 --first-warm-up 0'
suite streams 45 '--seconds 5 --warm-up 2 --first-warm-up 120 --megabytes 500' "$brief --megabytes 10" \
  --systems millrace,millrace-kafka,millrace-generated,millrace-secure,kafka,kafka-flushed,nats \
  --scenarios read-12p,latency,1KiB-1p,1KiB-12p --only=1KiB-1p=millrace,kafka \
  --only={read-12p,latency}=millrace,millrace-generated,kafka,nats
# The high rates come first, because they warm up the code that the low ones measure.
rates=(consumer-max queue-max consumer-10000 queue-10000 queue-one-key consumer-1000 queue-1000 queue-200 queue-100
  consumer-100 queue-10 consumer-10)
suite delivery 30 '--seconds 4 --warm-up 1 --first-warm-up 15' "$brief" \
  delivery --systems millrace,millrace-kafka,kafka,nats-flushed --scenarios "$(IFS=, && echo "${rates[*]}")" \
  --only=queue-200=millrace-kafka,kafka
suite cold-delivery 2 '--runs 1 --seconds 10' '--seconds 1' \
  delivery --systems millrace,nats-flushed --scenarios queue-100 --warm-up 0 --first-warm-up 0
suite keyed 25 '--seconds 7 --warm-up 2 --first-warm-up 120' "$brief" \
  --systems millrace-kafka,kafka,kafka-flushed --scenarios keyed-12p,keyed-100p,keyed-1000p,keyed-delivery \
  --only=keyed-{1000p,delivery}=millrace-kafka,kafka
suite small-heaps 8 '--seconds 7 --warm-up 2 --first-warm-up 120' "$brief" \
  --systems millrace-kafka,kafka --scenarios keyed-100p --server-heap 256m
suite workloads 15 '--seconds 5 --warm-up 2 --first-warm-up 120' "$brief --megabytes 100" \
  --systems millrace-kafka,kafka --scenarios transactions
suite queues 20 '--seconds 5 --warm-up 2 --first-warm-up 120' "$brief --megabytes 100" \
  queues --systems millrace-kafka,kafka
suite fairness 12 '' '--seconds 1 --messages 200000' fairness
suite sqs 6 '' '--seconds 1 --warm-ups 0' sqs
suite failover 6 '--faults crash,freeze' '--faults crash' failover --seconds 20
suite launch 1 '' '' launch
suite restart 11 '' '--partitions 20' restart
suite idle 25 '' '--partitions 300' idle
suite topics 3 '' '--topics 20' topics
suite delayed 11 '--seconds 70' '--seconds 1 --messages 1000' delayed
suite tiered 5 '--megabytes 2000' '--seconds 1 --megabytes 150' tiered
suite schemas 2 '--seconds 4' '--seconds 1' schemas
suite delay 3 '--seconds 4' '--seconds 1' delay
suite standby 11 '--seconds 10' '--seconds 1 --megabytes 20' standby
suite batching 8 '--seconds 2' '--seconds 1 --warm-ups 0' batching
suite events 2 '' '--rounds 1' events

usage() {
  cat <<TEXT
Usage: bin/bench all [--out DIR] [--quick] [--report] [SUITE...]

Runs the named suites, or else those that have not yet succeeded in DIR. Then writes benchmark-results.md and
its charts from all results in DIR, and copies them to docs if every suite has run. The exit code is 1 if a suite failed.

  --out DIR   relative to the checkout; default: tests/benchmarks/target/all, or all-quick beside it
  --quick     a smoke test, whose figures are not meaningful; the page and the chart stay in DIR
  --report    only write the page and the chart

Suites: ${suites[*]}
TEXT
}

directory='' quick='' report_only='' chosen=() failed=()
while [ $# -gt 0 ]; do
  case "$1" in
    --out) directory="${2:?--out needs a directory}" && shift ;;
    --quick) quick=yes ;;
    --report) report_only=yes ;;
    -h | --help) usage && exit 0 ;;
    *) if [ -n "${commands[$1]:-}" ]; then chosen+=("$1"); else usage >&2 && exit 2; fi ;;
  esac
  shift
done
directory="${directory:-tests/benchmarks/target/all${quick:+-quick}}"
commit="$(git rev-parse --short HEAD)$(git diff --quiet HEAD -- . ':!docs' ':!*.md' || echo ', modified')"

run_suite() {
  local own="$directory/$1" options="${full_options[$1]}" status=ok began=$SECONDS arguments line
  [ -z "$quick" ] || options="${quick_options[$1]}"
  read -ra arguments <<<"${commands[$1]} $options"
  rm -rf "$own" && mkdir -p "$own"
  echo interrupted >"$own/outcome.txt"
  MILLRACE_SKIP_BUILD=1 BENCH_OUT="$own" timeout --foreground -k 2m $((2 * ${minutes[$1]} + 3))m \
    bin/bench "${arguments[@]}" 2>&1 | while IFS= read -r line; do printf '%(%T)T %s: %s\n' -1 "$1" "$line"; done |
    tee "$own/output.log" || { status="failed with exit code $?" && failed+=("$1"); }
  printf '%s\n' "$status" "$commit" "$(date -u +%F)" $(((SECONDS - began + 30) / 60)) "\`${arguments[*]}\`" \
    >"$own/outcome.txt"
  echo "== $1: $status after $((SECONDS - began)) s"
}

if [ -n "$report_only" ]; then
  chosen=()
elif [ ${#chosen[@]} -eq 0 ]; then
  for name in "${suites[@]}"; do
    if grep -qsx ok "$directory/$name/outcome.txt"; then
      echo "== $name: keeping the results of commit $(sed -n 2p "$directory/$name/outcome.txt")"
    else
      chosen+=("$name")
    fi
  done
fi
trap 'exit 130' INT
for i in "${!chosen[@]}"; do
  echo "== ${chosen[i]}: suite $((i + 1)) of ${#chosen[@]}; a full run takes about ${minutes[${chosen[i]}]} min"
  run_suite "${chosen[i]}"
done

"${java[@]}" io.millrace.benchmarks.report.ReportMain tests/benchmarks/results-template.txt "$directory" "${suites[@]}"
if [ -z "$quick" ] && ! grep -q 'is incomplete: not run' "$directory/benchmark-results.md"; then
  cp "$directory"/{benchmark-results.md,benchmarks.svg,delivery.svg} docs
  directory+=" and docs"
fi
echo "== benchmark-results.md and its charts are in $directory"
[ ${#failed[@]} -eq 0 ] || { echo "bench: failed: ${failed[*]}; see each suite's output.log" >&2 && exit 1; }
