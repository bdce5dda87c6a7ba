# Sourced by bin/bench: measures operational scenarios on a temporary quickstart cluster, and prints the median and
# range of each figure. Linux only.
# shellcheck shell=bash disable=SC2154 # bin/bench sets java and out.

usage() {
  cat <<'TEXT'
Usage: bin/bench scenarios SCENARIO... [--runs N] [--rounds N] [--partitions N] [--mebibytes N]

Scenarios:
  idle         CPU time and heap of three brokers with --partitions idle partitions (needs jcmd from the JDK)
  rebuild      time to rebuild a lost replica of --mebibytes
  readers      load on a leader while six consumers read --mebibytes from it, or from its followers
  events       EventBusBenchmarkSample, after --rounds of warm-up

  --runs N         runs of rebuild, readers and events; default: 3
  --rounds N       default: 80
  --partitions N   default: 1000
  --mebibytes N    default: 1024
TEXT
}

runs=3 rounds=80 partitions=1000 mebibytes=1024 scenarios=()
while [ $# -gt 0 ]; do
  case "$1" in
    --runs | --rounds | --partitions | --mebibytes)
      case "${2:-}" in
        '' | *[!0-9]*) echo "bench: $1 needs a number" >&2 && exit 2 ;;
      esac
      printf -v "${1#--}" %s "$2"
      shift 2
      ;;
    idle | rebuild | readers | events) scenarios+=("$1") && shift ;;
    -h | --help) usage && exit 0 ;;
    *) usage >&2 && exit 2 ;;
  esac
done
[ ${#scenarios[@]} -gt 0 ] || { usage >&2 && exit 2; }

data="$(mktemp -d)"
base=9392 http=9492 cluster=9592
quickstart() {
  bin/millrace quickstart "$@" --fixed-heap --data-dir "$data" \
    --base-port $base --http-base-port $http --cluster-base-port $cluster
}
trap 'quickstart stop >/dev/null 2>&1 || true; rm -rf "$data"' EXIT
export MILLRACE_BOOTSTRAP="127.0.0.1:$base,127.0.0.1:$((base + 1)),127.0.0.1:$((base + 2))"

# Prints the median and range of the numbers on stdin.
spread() {
  sort -n | awk -v what="$1" '{ v[NR] = $1 }
    END { m = NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2
          printf "%-62s median %10.1f   range %.1f to %.1f   n=%d\n", what, m, v[1], v[NR], NR }'
}
field() { sed "s/.*\"$1\":\([0-9.]*\).*/\1/"; }
pid_of() { cat "$data/broker-$1/broker.pid"; }
# Prints the response of an HTTP API path on one line. The arguments are the port and the path.
page() { curl -s -m 10 "http://127.0.0.1:$1/api/v1/$2" | tr -d ' \n'; }
leader_of() { bin/millrace topic describe "$1" --json | sed 's/.*"leader":\([0-9]*\).*/\1/'; }

# The CPU time of all brokers, in hundredths of a second.
used() { for id in 1 2 3; do awk '{ print $14 + $15 }' "/proc/$(pid_of $id)/stat"; done | awk '{ s += $1 } END { print s }'; }
# The bytes of live objects in all heaps. Triggers a garbage collection.
live() { for id in 1 2 3; do jcmd "$(pid_of $id)" GC.class_histogram | tail -n 1; done | awk '{ s += $3 } END { print s }'; }
over_a_minute() {
  local before
  before="$(used)"
  sleep 60
  awk -v t="$(($(used) - before))" 'BEGIN { printf "%.2f", t / 60 }'
}

idle() {
  sleep 30 # lets startup work and JIT compilation finish
  local bytes cpu began led
  cpu="$(over_a_minute)" bytes="$(live)" began="$(date +%s)"
  echo "CPU time of three brokers without partitions   $cpu % of one core"
  bin/millrace topic create idle --partitions "$partitions" --replication-factor 3 --timeout 5m >/dev/null
  until led="$(page $http topics/idle | grep -o '"leader":[0-9]' | wc -l)" && [ "$led" -eq "$partitions" ]; do sleep 1; done
  echo "$partitions partitions have leaders after   $(($(date +%s) - began)) s"
  sleep 240 # lets the partitions quiesce and JIT compilation finish
  echo "CPU time of three brokers, $partitions partitions, RF 3   $(over_a_minute) % of one core"
  echo "live heap for each idle replica   $(awk -v b="$(($(live) - bytes))" -v n="$((3 * partitions))" \
    'BEGIN { printf "%.1f", b / n / 1024 }') KiB"
}

rebuild() {
  bin/millrace topic create rebuild --replication-factor 3 >/dev/null
  local follower port began id
  while [ "$(page $http topics/rebuild/partitions/0 | field logEndOffset)" -lt $((mebibytes * 1000)) ]; do
    bin/millrace bench rebuild --warm-up 1s --duration 10s >/dev/null
  done
  for _ in $(seq "$runs"); do
    follower=$(($(leader_of rebuild) % 3 + 1))
    port=$((http + $(leader_of rebuild) - 1))
    kill -KILL "$(pid_of $follower)"
    rm -r "$data/broker-$follower/data/replicas/rebuild-0~"*
    began="$(date +%s.%N)"
    quickstart start >/dev/null
    until page $port topics/rebuild/partitions/0 |
      grep -q "\"brokerId\":$follower,\"voter\":true,\"matchIndex\":[1-9][0-9]*,\"lagEntries\":0,"; do sleep 0.2; done
    awk -v a="$began" -v b="$(date +%s.%N)" 'BEGIN { printf "%.1f\n", b - a }'
  done | spread "from broker start until a wiped replica of $mebibytes MiB is a voter, s"
}

# The CPU time of one broker, in hundredths of a second.
used_by() { awk '{ print $14 + $15 }' "/proc/$(pid_of "$1")/stat"; }
# Bytes of records that clients have read through one broker.
read_through() {
  curl -s -m 10 "http://127.0.0.1:$((http + $1 - 1))/metrics" |
    awk '/^millrace_fetch_bytes_total/ { s += $2 } END { printf "%.0f", s }'
}

readers() {
  bin/millrace topic create readers --replication-factor 3 >/dev/null
  while [ "$(page $http topics/readers/partitions/0 | field logEndOffset)" -lt $((mebibytes * 1000)) ]; do
    bin/millrace bench readers --warm-up 1s --duration 5s >/dev/null
  done
  local leader how cpu bytes seconds
  leader="$(leader_of readers)"
  # Alternate the two modes. The first run of each is a warm-up.
  for run in $(seq 0 "$runs"); do
    for how in '' --follower-read; do
      cpu="$(used_by "$leader")" bytes="$(read_through "$leader")"
      seconds="$("${java[@]}" -Xmx1g \
        io.millrace.benchmarks.cluster.ReadersMain --bootstrap-server "$MILLRACE_BOOTSTRAP" --topic readers \
        --records $((mebibytes * 1000)) $how)"
      [ "$run" -eq 0 ] || echo "$seconds $(($(used_by "$leader") - cpu)) $(($(read_through "$leader") - bytes))" \
        >>"$data/readers$how"
    done
  done
  [ "$(leader_of readers)" = "$leader" ] || echo "bench: the leader changed during the run; the figures are invalid" >&2
  for how in '' --follower-read; do
    local of="six consumers of the leader"
    [ -z "$how" ] || of="six consumers of followers"
    awk '{ print $2 / 100 }' "$data/readers$how" | spread "$of: the leader's CPU time, s"
    awk '{ print $3 / 1048576 }' "$data/readers$how" | spread "$of: records read through the leader, MiB"
    awk '{ print $1 }' "$data/readers$how" | spread "$of: until all had read everything, s"
  done
}

events() {
  local paces=()
  for _ in $(seq "$rounds"); do paces+=(0); done
  for _ in $(seq "$runs"); do paces+=(0 4000); done
  mkdir -p "$out"
  # A round prints four lines. The size of the burst takes the place of the system in the samples.
  "${java[0]}" -Xmx64m -XX:+UseSerialGC -Djava.util.concurrent.ForkJoinPool.common.parallelism=2 \
    -cp 'samples/target/millrace-samples.jar:samples/target/lib/*' \
    io.millrace.samples.messaging.EventBusBenchmarkSample \
    "$MILLRACE_BOOTSTRAP" "${paces[@]}" | awk -v rounds="$rounds" -v file="$out/samples.tsv" -v OFS='\t' '
    function sample(metric, value) { print (round ? "pace " $1 : "cold"), metric, $2 " events", round, value >file }
    $1 !~ /^[0-9]+$/ { print; next }
    { round = int(lines / 4); lines++ }
    round == 0 || round >= rounds {
      print; sample("events/s", $3); sample("mean, ms", $4); sample("p99, ms", $5); sample("heap, MB", $7)
    }'
}

quickstart start >/dev/null
for scenario in "${scenarios[@]}"; do $scenario; done
