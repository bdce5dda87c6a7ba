# Sourced by bin/millrace for the command class-archives: creates the broker's AOT cache (JEP 483 and 515) and the CLI's
# class data sharing archive. Both come from one training run, which is io.millrace.cli.training.Training.
# shellcheck shell=bash disable=SC2153,SC2154 # bin/millrace sets the variables that are not defined here.

class_archives_usage() {
  cat <<EOF
Usage: millrace class-archives

Creates the caches with which the broker and the CLI start and warm up faster, unless they are up to date. It runs a
temporary cluster on free ports of 127.0.0.1, which takes 1 GiB of memory and up to two minutes. Run it after you
install or upgrade Millrace or Java, as the user that runs the broker. The quickstart, the systemd unit and the image
run it themselves. It also replaces a damaged cache, which can crash the JVM at its start.

The caches take about 300 MB, in $CACHE_DIR.
In a distribution, \$XDG_CACHE_HOME selects that directory.
EOF
}

# Sets the paths of the caches, and the commands that start a JVM for each.
define_training() {
  # The user's options could load an agent or open a port.
  unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
  local java=("$JAVA" "${COMMON_FLAGS[@]}" "$CACHE_LOG" -XX:+UseG1GC -Xms128m -Xmx512m)
  read_options cli
  CLI_JVM=("${java[@]}" "${OPTIONS[@]}" -XX:TieredStopAtLevel=1 -cp "$(class_path "$CLI_JAR" "$CLI_LIB")")
  CLI_CACHE="$(cache_file cli.jsa "$CLI_JAR" "$CLI_LIB")"
  BROKER_JVM=("${java[@]}" "${BROKER_FLAGS[@]}" "$NO_MACHINE_CODE" -cp "$(class_path "$BROKER_JAR" "$BROKER_LIB")")
  BROKER_CACHE="$(cache_file broker.aot "$BROKER_JAR" "$BROKER_LIB")"
}

# Whether both caches are fresh, and the JVM accepts them and their checksums.
caches_are_usable() {
  caches_are_fresh &&
    "${BROKER_JVM[@]}" -XX:+VerifySharedSpaces -XX:AOTMode=on "-XX:AOTCache=$BROKER_CACHE" -version &&
    "${CLI_JVM[@]}" -XX:+VerifySharedSpaces -Xshare:on "-XX:SharedArchiveFile=$CLI_CACHE" -version
} >/dev/null 2>&1

# Gives a cache its name only when it is complete and on disk. Usage: publish_cache NEW_FILE CACHE
publish_cache() {
  chmod a+r "$1" && sync "$1" && mv -f "$1" "$2"
}

# Runs the training in a directory, and then builds both caches in parallel. Usage: create_caches DIRECTORY
create_caches() {
  local cli status=0
  "${CLI_JVM[@]}" "-XX:DumpLoadedClassList=$1/cli.classes" io.millrace.cli.training.Training "$1" \
    "${BROKER_JVM[@]}" -XX:AOTMode=record "-XX:AOTConfiguration=$1/broker.recording" \
    io.millrace.broker.TrainingCluster || return 1
  "${CLI_JVM[@]}" -Xshare:dump "-XX:SharedClassListFile=$1/cli.classes" "-XX:SharedArchiveFile=$1/cli.jsa" &&
    publish_cache "$1/cli.jsa" "$CLI_CACHE" &
  cli=$!
  "${BROKER_JVM[@]}" -XX:AOTMode=create "-XX:AOTConfiguration=$1/broker.recording" "-XX:AOTCache=$1/broker.aot" &&
    publish_cache "$1/broker.aot" "$BROKER_CACHE" || status=1
  wait "$cli" && return "$status"
}

# Ends the JVMs of the training, and deletes its files.
discard_training() {
  kill -KILL -- "-$TRAINING_GROUP" || true
  wait
  rm -rf "$TRAINING_DIR" || rm -rf "$TRAINING_DIR" # A dying JVM can still create a file.
} 2>/dev/null

# Creates the caches in a process group of its own, so that a signal to this script can end all of its JVMs.
train() {
  # If memory runs out, Linux should kill the training and not a broker.
  { echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null || true
  TRAINING_DIR="$(mktemp -d "$(cd "$CACHE_DIR" && pwd)/training.XXXXXX")"
  local log="$TRAINING_DIR/output"
  set -m
  { create_caches "$TRAINING_DIR" && rm -rf "$TRAINING_DIR"; } </dev/null >"$log" 2>&1 &
  TRAINING_GROUP=$!
  set +m
  trap discard_training EXIT
  wait "$TRAINING_GROUP" ||
    die "cannot create the caches, so the broker and the CLI will start more slowly: $(tail -n 8 "$log")"
}

class_archives() {
  case "$*" in
    "") ;;
    -h | --help) class_archives_usage && return 0 ;;
    *) class_archives_usage >&2 && return 2 ;;
  esac
  find_java
  build_if_needed
  define_training
  ! caches_are_usable || return 0
  can_write_caches || die "$CACHE_DIR is not writable, so the broker and the CLI will start more slowly"
  mkdir -p "$CACHE_DIR"
  # Concurrent commands take turns, so that only the first does the work. Without 'flock', as on macOS, a later command
  # deletes the files of an earlier one, which then fails.
  if command -v flock >/dev/null; then
    exec 9>"$CACHE_DIR/lock" && flock 9
    ! caches_are_usable || return 0
  fi
  echo "creating the caches with which the broker and the CLI start faster; this takes up to two minutes" >&2
  rm -rf "${CACHE_DIR:?}"/{*.aot,*.jsa,training.*} # also those of earlier builds and of killed attempts
  train
}
