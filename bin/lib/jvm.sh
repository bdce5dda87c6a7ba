# The JVM options of bin/millrace. bin/bench gives the same ones to every JVM that it measures.
# shellcheck shell=bash

# Sets OPTIONS to the words of a file in bin/lib/jvm. bin/millrace.cmd uses the same files.
read_options() {
  local words
  OPTIONS=()
  while read -r -a words; do
    case "${words[0]:-#}" in '#'*) ;; *) OPTIONS+=("${words[@]}") ;; esac
  done <"${BASH_SOURCE[0]%/*}/jvm/$1.options"
}

read_options common
COMMON_FLAGS=("${OPTIONS[@]}")
read_options broker
BROKER_FLAGS=("${OPTIONS[@]}")
read_options fixed-heap
FIXED_HEAP_FLAGS=("${OPTIONS[@]}")

# Whether the user has given an option that matches the pattern, also in Java's own variables.
# Usage: has_option PATTERN USER_OPTIONS
has_option() {
  [[ "$2 ${JAVA_TOOL_OPTIONS:-} ${JDK_JAVA_OPTIONS:-} ${_JAVA_OPTIONS:-}" =~ $1 ]]
}

# Prints the option that selects this collector, unless the user has selected one. The JVM refuses to start with two.
# The second argument has the user's options.
default_collector() {
  has_option '-XX:\+Use(Serial|Parallel|G1|Z|Shenandoah|Epsilon)GC' "$2" || echo "-XX:+Use$1GC"
}

# Prints the user's options for a broker. The CLI does not get those in MILLRACE_BROKER_JAVA_OPTS, so that it can run in
# a broker's container without taking the same heap or the same JMX port.
broker_java_options() {
  echo "${MILLRACE_JAVA_OPTS:-} ${MILLRACE_BROKER_JAVA_OPTS:-}"
}

has_huge_pages() {
  grep -qsE '\[(always|madvise)\]' /sys/kernel/mm/transparent_hugepage/enabled
}

# Prints the heap limit in MiB of a broker that has its machine or container to itself: 512 MiB per core, from 1 to
# 8 GiB. It grows only to a quarter of the memory, so that the page cache keeps most. A JVM reports the cores and that
# quarter, its own default, because it knows the limits of every kind of container.
scaled_heap_mib() {
  local option report='' probe=(-XX:+UseG1GC -Xms8m -Xlog:gc+init) cores mib=0
  cores=$(getconf _NPROCESSORS_ONLN 2>/dev/null) || cores=
  for option in $(broker_java_options); do
    case "$option" in -XX:ActiveProcessorCount=* | -XX:MaxRAM=*) probe+=("$option") && cores= ;; esac
  done
  if [[ $cores != [12] ]]; then
    # The variables could load an agent.
    report=$(JAVA_TOOL_OPTIONS='' JDK_JAVA_OPTIONS='' "$JAVA" "${probe[@]}" -version 2>/dev/null) || true
  fi
  local pattern='total, ([0-9]+) available.*Heap Max Capacity: ([0-9]+)([MG])'
  if [[ $report =~ $pattern ]]; then
    cores=${BASH_REMATCH[1]} mib=${BASH_REMATCH[2]}
    [ "${BASH_REMATCH[3]}" = M ] || mib=$((mib * 1024))
    mib=$((mib < cores * 512 ? mib : cores * 512))
  fi
  echo $((mib < 1024 ? 1024 : mib > 8192 ? 8192 : mib))
}

# Sets SERVER_FLAGS. The argument is the kind of heap: 'scaled' for a limit that is higher on a large machine, 'shared'
# for mostly idle JVMs that share a machine, or 'fixed' for benchmarks. The first needs JAVA.
server_flags() {
  SERVER_FLAGS=("${COMMON_FLAGS[@]}" "${BROKER_FLAGS[@]}")
  # With less than 2 GiB or one core, the JVM would choose the serial collector.
  # shellcheck disable=SC2207 # It prints one word or none.
  SERVER_FLAGS+=($(default_collector G1 "$(broker_java_options)"))
  # The heap starts at 128 MiB. The JVM would refuse that minimum if the user's initial size or limit is lower.
  local initial_size='-Xms|-XX:(Initial|Min)HeapSize'
  local lower_limit='(-Xmx|MaxHeapSize=)([0-9]{1,2}|1[01][0-9]|12[0-7])[mM]'
  has_option "$initial_size|$lower_limit" "$(broker_java_options)" || SERVER_FLAGS+=(-XX:MinHeapSize=128m)
  if [ "$1" = scaled ]; then SERVER_FLAGS+=("-XX:ErgoHeapSizeLimit=$(scaled_heap_mib)m"); fi
  if [ "$1" = fixed ]; then SERVER_FLAGS+=("${FIXED_HEAP_FLAGS[@]}"); fi
  if [ "$1" != shared ] && has_huge_pages; then
    SERVER_FLAGS+=(-XX:+UseTransparentHugePages)
    # Use them for the log's off-heap write buffers too, unless the user has set this tunable.
    case "${GLIBC_TUNABLES:-}" in
      *glibc.malloc.hugetlb=*) ;;
      *) export GLIBC_TUNABLES="${GLIBC_TUNABLES:+$GLIBC_TUNABLES:}glibc.malloc.hugetlb=1" ;;
    esac
  fi
}
