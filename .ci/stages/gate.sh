# The stages of the gate. Sourced by .ci/stage.
# shellcheck shell=bash disable=SC2154

stage_lint() {
    CI_TOOLS_DIR=$tools/lint .ci/lint # The stage tools may still be writing to the shared directory.
}

stage_fast() {
    maven_tests verify
}

stage_slow() {
    require_test_programs
    run_tests slow 'slow & !seeds & !mutants' -pl '!tests/cluster'
}

stage_cluster() {
    require_test_programs
    build
    bin/millrace class-archives
    run_tests slow 'slow & !seeds & !mutants' -pl tests/cluster
}

stage_simulations() {
    simulate slow 'seeds | mutants'
    check_properties '!slow'
}

unprivileged=()
if [ "$(id -u)" -eq 0 ] && setpriv --reuid=65534 --regid=65534 --clear-groups true 2>/dev/null; then
    unprivileged=(setpriv --reuid=65534 --regid=65534 --clear-groups)
fi
installed() {
    (cd "$work/home" && ${unprivileged[@]+"${unprivileged[@]}"} \
        env -u XDG_STATE_HOME -u XDG_CACHE_HOME HOME="$work/home" "$@")
}

stage_quickstart() {
    local -x MILLRACE_JAVA_OPTS=$without_c2
    stage_build
    echo "== the quickstart, from a read-only distribution, as an unprivileged user"
    tar -xzf deploy/distribution/target/millrace-*.tar.gz -C "$work"
    # shellcheck disable=SC2013,SC2044 # The names of pages and the links have no spaces.
    for page in $(find "$work"/millrace-* -name '*.md'); do
        for link in $(grep -o '\]([^):#]*[)#]' "$page" | sed 's/^..//; s/.$//'); do
            [ -e "${page%/*}/$link" ] || { echo "$page links to $link, which is not in the distribution" && exit 1; }
        done
    done
    chmod -R a-w "$work"/millrace-*
    chmod a+rx "$work"
    mkdir -m 777 "$work/home"
    touch "$work/home/.cache" # leaves no place for class archives, whose training would slow the other lanes
    launcher=$(echo "$work"/millrace-*/bin/millrace)
    installed "$launcher" quickstart | tee "$log"
    echo "== Kafka clients, beside the next steps" # StreamsSmokeTest mostly waits
    .ci/kafka-clients >"$work/kafka-clients" 2>&1 &
    kafka_clients=$!
    echo "== a sample, started as its README describes" # SamplesTest has already run all of them
    java -cp 'samples/target/millrace-samples.jar:samples/target/lib/*' io.millrace.samples.QuickstartSample
    echo "== grpcurl and the Node.js sample"
    .ci/grpc-clients
    echo "== a migration from a real Kafka"
    .ci/mirror
    echo "== the alert rules and the metrics, with promtool"
    .ci/prometheus
    echo "== the Helm chart and the Compose file"
    .ci/deploy
    wait "$kafka_clients" || { cat "$work/kafka-clients" && exit 1; }
    cat "$work/kafka-clients"
    echo "== SQS clients and windowed word counts, through the failover command that the quickstart printed"
    .ci/sqs java -XX:TieredStopAtLevel=1 \
        -cp 'samples/target/test-classes:samples/target/millrace-samples.jar:samples/target/lib/*' \
        io.millrace.samples.streams.WordCountCrashCheck localhost:9093 docs/dev/architecture.md \
        "$(declare -p work unprivileged log; declare -f installed)
        installed bash -ec \"\$(grep 'kill -9' \"\$log\")\""
    installed "$launcher" quickstart stop
}

stage_java() {
    build
    .ci/applications
}

stage_secure() {
    local -x MILLRACE_JAVA_OPTS=$without_c2
    stage_build
    echo "== a secure quickstart that grows from one broker to three and survives the loss of the first"
    bin/millrace quickstart --data-dir "$work/grown" --brokers 1 --secure
    bin/millrace quickstart --data-dir "$work/grown" --brokers 3
    .ci/grpc-clients --secure "$work/grown/security"
    .ci/kafka-clients --secure "$work/grown/security"
    echo "== the web console, in Chromium" # this kills broker 1
    .ci/console "$work/grown"
    echo hello | bin/millrace produce quickstart
    bin/millrace topic create after-failover --replication-factor 1
    echo "== SQS clients, and Confluent's serializers for Python and Node.js, through another broker kill"
    bin/millrace quickstart --data-dir "$work/grown" --brokers 3 >/dev/null # restarts broker 1
    # Only a real process can show that the CLI reads from pipes.
    echo piped-password | bin/millrace user create piped --new-password-file -
    bin/millrace schema register piped-value <(echo '"long"') --type avro
    .ci/sqs --secure "$work/grown/security" .ci/schemas "$work/grown"
    bin/millrace quickstart stop --data-dir "$work/grown"
    echo "== the AOT cache"
    .ci/aot-cache
}

chaos() {
    bin/chaos "$@" | sed -u 's/^No run has /skipped: the combined test with /'
}

# One run with most features. It uses every rule for removal and refusal, and has a pipeline that aborts.
stage_combined() {
    require_test_programs
    chaos --seed 16007 --rate 10 \
        --with security,client_processes,schema_validation,eviction,kafka_transactions,delays,cancellations \
        --with native_queue,key_order,priority_from_header,fairness,postponements,failing_readers \
        --with change_settings,recreate,network_faults,kafka_tools \
        --without long_backoff,clock_steps,disk_faults
}
