# The stages of the full run, and the soak test. Sourced by .ci/stage.
# shellcheck shell=bash disable=SC2154

# The gate has run the first seeds. These follow from the commit, so that a failure can be repeated.
choose_seeds() {
    first=${FIRST_SEED:-$((16#$(git rev-parse HEAD | cut -c 1-7)))}
    echo "to repeat these seeds: FIRST_SEED=$first .ci/run $stage"
}

stage_search() {
    choose_seeds
    # These runs are long enough to gain from the C2 compiler.
    simulate full mutants -Dtest.compiler=
    simulate full seeds -Dsim.from="$first" -Dtest.compiler=
    check_properties 'any() | none()' -Dsim.from="$first"
    .ci/fuzz 600
}

# The gate has run all other tests, and they would be the same here.
stage_long() {
    local scaled
    require_test_programs
    choose_seeds
    run_tests full 'full & !seeds & !mutants' -Dsim.from="$first"
    scaled=$(tests_with 'Scale\.CURRENT' | sed 's,.*/,,; s,\.java,,' | paste -sd , -)
    run_tests full '!full & !seeds & !mutants' -Dtest="$scaled" -Dsurefire.failIfNoSpecifiedTests=false
}

stage_faults() {
    local failed_before=(9 11 19 106 109 223 129587708)
    require_test_programs
    dpkg -s libfaketime >/dev/null 2>&1 || apt-get install -y -qq libfaketime >/dev/null || true # for clock steps
    choose_seeds
    # These two have failed before, and add the features that the gate lacks.
    chaos --seed 214476176 --with reassign,long_backoff --without clock_steps
    chaos --seed 936787512 --with replay --without recover,clock_steps,disk_faults
    # Five rounds have each kind of disk fault, and clock steps in both directions.
    chaos --seed 4 --seconds 100 --round 20 --rate 50 \
        --with security,disk_faults,clock_steps,kill,network_faults --without file_damage,wrong_disk
    chaos --seed "${failed_before[first % ${#failed_before[@]}]},$first"
    MILLRACE_JAVA_OPTS=$without_c2 .ci/racks
}

# Restarts the killed broker of the quickstart in the given directory before it kills the next one.
kill_each_broker() {
    for id in 1 2 3; do
        bin/millrace quickstart --data-dir "$1" >/dev/null
        kill -9 "$(cat "$1/broker-$id/broker.pid")"
        sleep 10 # the clients work through the failover
    done
}

# The gate kills one broker, which may lead none of a client's queues. This takes the option --secure.
check_sqs_through_each_kill() {
    rm -rf "$work/grown"
    bin/millrace quickstart --data-dir "$work/grown" --timeout 300s "$@" >/dev/null
    .ci/sqs ${1:+"$1" "$work/grown/security"} \
        bash -ec "$(declare -f kill_each_broker); kill_each_broker \"\$0\"" "$work/grown"
    bin/millrace quickstart stop --data-dir "$work/grown"
}

stage_ecosystem() {
    local -x MILLRACE_JAVA_OPTS=$without_c2
    .ci/kafka-ecosystem
    echo "== SQS clients, through a kill of each broker"
    check_sqs_through_each_kill
    echo "== the same with security"
    check_sqs_through_each_kill --secure
    echo "== queue definitions with Terraform"
    .ci/terraform
    echo "== a damaged class archive"
    .ci/aot-cache --damaged
}

stage_platforms() {
    build
    maven verify -Dgroups=none # runs no test, but downloads what the mirror must serve
    .ci/laptop
    .ci/platforms arm64
    .ci/platforms wine
}

stage_deployments() {
    build
    MILLRACE_JAVA_OPTS=$without_c2 .ci/upgrade
    if [ -d /sys/fs/cgroup/memory ]; then
        .ci/containers
    else
        echo "skipped: .ci/containers: the sandbox needs cgroup v1"
    fi
}

stage_soak() {
    bin/chaos --soak
    echo "== with a planted leak"
    bin/chaos --soak --minutes 20 --plant-leak | tee "$log" || true
    grep -q '^keeps growing: .*objects of io.millrace.protocol.security.Acl' "$log" ||
        { echo "The soak test has not found the planted leak." && exit 1; }
}
