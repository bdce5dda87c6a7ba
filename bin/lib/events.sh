# Sourced by bin/bench: runs EventBusBenchmarkSample on a temporary quickstart cluster, and records its figures.
# shellcheck shell=bash disable=SC2154 # bin/bench sets java and out.

usage() {
  cat <<'TEXT'
Usage: bin/bench events [--runs N] [--rounds N]

  --runs N     measured runs; default: 3
  --rounds N   rounds of warm-up; default: 80
TEXT
}

runs=3 rounds=80
while [ $# -gt 0 ]; do
  case "$1" in
    --runs | --rounds)
      case "${2:-}" in
        '' | *[!0-9]*) echo "bench: $1 needs a number" >&2 && exit 2 ;;
      esac
      printf -v "${1#--}" %s "$2"
      shift 2
      ;;
    -h | --help) usage && exit 0 ;;
    *) usage >&2 && exit 2 ;;
  esac
done

data="$(mktemp -d)"
base=9392
quickstart() {
  bin/millrace quickstart "$@" --fixed-heap --data-dir "$data" \
    --base-port $base --http-base-port 9492 --cluster-base-port 9592
}
trap 'quickstart stop >/dev/null 2>&1 || true; rm -rf "$data"' EXIT
quickstart start >/dev/null

paces=()
for _ in $(seq "$rounds"); do paces+=(0); done
for _ in $(seq "$runs"); do paces+=(0 4000); done
# A round prints four lines. The size of the burst takes the place of the system in the samples.
"${java[0]}" -Xmx64m -XX:+UseSerialGC -Djava.util.concurrent.ForkJoinPool.common.parallelism=2 \
  -cp 'samples/target/millrace-samples.jar:samples/target/lib/*' \
  io.millrace.samples.messaging.EventBusBenchmarkSample \
  "127.0.0.1:$base,127.0.0.1:$((base + 1)),127.0.0.1:$((base + 2))" "${paces[@]}" |
  awk -v rounds="$rounds" -v file="$out/samples.tsv" -v OFS='\t' '
    function sample(metric, value) { print (round ? "pace " $1 : "cold"), metric, $2 " events", round, value >file }
    $1 !~ /^[0-9]+$/ { print; next }
    { round = int(lines / 4); lines++ }
    round == 0 || round >= rounds {
      print; sample("events/s", $3); sample("mean, ms", $4); sample("p99, ms", $5); sample("heap, MB", $7)
    }'
