# Builds the parts of a source checkout that a script needs, without static analysis. Sourced by the scripts in bin/.
# shellcheck shell=bash disable=SC2154 # The caller sets MILLRACE_HOME.

# Whether the first path is missing, or older than anything in the other paths. A directory shows deletions and renames.
is_stale() {
  local output="$1"
  shift
  [ ! -e "$output" ] || [ -n "$(find "$@" -newer "$output" -print 2>/dev/null | head -n 1)" ]
}

# A process that holds or requests the build lock creates the directory target/build.lock.PID.
BUILD_LOCK="$MILLRACE_HOME/target/build.lock."

# build_unless CHECK BUILD [ARGUMENT...] runs the function BUILD unless the function CHECK succeeds. Only one process
# builds at a time. The others wait, because the files of an unfinished build can look up to date, and then check again.
build_unless() {
  local check="$1" build="$2"
  shift 2
  if [ -z "$(other_builder)" ] && "$check" "$@"; then return 0; fi
  (
    acquire_build_lock
    if ! "$check" "$@"; then "$build" "$@"; fi
  )
}

# Prints the pid of another process that has a lock directory, if there is one. Removes those of killed processes.
other_builder() {
  local lock pid
  for lock in "$BUILD_LOCK"[0-9]*; do
    pid="${lock##*.}"
    if [ ! -d "$lock" ] || [ "$lock" = "${OWN_LOCK:-}" ]; then continue; fi
    if [ "$pid" != $$ ] && is_running "$pid"; then
      echo "$pid"
      return
    fi
    rmdir "$lock" 2>/dev/null || true
  done
}

# A zombie does not count, because it stays for ever in a container without an init process.
is_running() {
  { [ -d "/proc/$1" ] || kill -0 "$1" 2>/dev/null; } && ! grep -qs '^State:.Z' "/proc/$1/status"
}

# macOS has no 'flock', and some file systems have no links. A process therefore creates its own directory, and then
# looks for others. If two do so at once, at least one sees the other, withdraws, and retries after a random delay.
# With a single shared name, two processes could both remove a killed owner's lock, and one would remove the new lock.
acquire_build_lock() {
  local owner announced=""
  # The owner is the calling subshell, which continues the build if only the script is killed. Bash 3 has no BASHPID.
  OWN_LOCK="$BUILD_LOCK$(exec sh -c 'echo $PPID')"
  trap 'rm -rf "$OWN_LOCK"' EXIT
  if ! mkdir -p "${BUILD_LOCK%/*}" || [ ! -w "${BUILD_LOCK%/*}" ]; then
    echo "millrace: the sources must be built, but ${BUILD_LOCK%/*} is not writable" >&2
    exit 1
  fi
  while :; do
    mkdir -p "$OWN_LOCK" || exit 1
    owner="$(other_builder)"
    [ -n "$owner" ] || return 0
    rmdir "$OWN_LOCK"
    [ -n "$announced" ] || echo "millrace: waiting for the build in process $owner, which holds $BUILD_LOCK$owner" >&2
    announced=yes
    sleep "0.$((RANDOM % 800 + 200))"
  done
}

# maven_package STAMP MODULES [OPTION...] packages the modules and their dependencies, and prints progress to stderr.
maven_package() {
  local stamp="$1" modules="$2" log="$MILLRACE_HOME/target/build.log" jar
  shift 2
  if ! command -v mvn >/dev/null; then
    echo "millrace: the sources must be built, but 'mvn' was not found: install Maven 3.10 or later" >&2
    exit 1
  fi
  echo "millrace: building $modules; this takes about a minute, and longer if Maven has to download dependencies" >&2
  mkdir -p "$MILLRACE_HOME/target"
  # The stamp gets the start time of the build, so that an edit during the build counts as newer.
  : >"$stamp.started"
  # Maven overwrites jars in place. Replace them with copies first, so that running brokers keep their files.
  for jar in "$MILLRACE_HOME"/{*,*/*}/target/{,lib/}millrace-*.jar; do
    if [ -f "$jar" ]; then cp -p "$jar" "$jar.copy" && mv "$jar.copy" "$jar"; fi
  done
  if ! (cd "$MILLRACE_HOME" && mvn -B -Dstyle.color=never -Pall-modules "$@" -pl "$modules" -am package 2>&1) |
    tee "$log" | print_build_progress >&2; then
    grep -m 30 'ERROR' "$log" >&2 || tail -n 30 "$log" >&2
    echo "millrace: the build failed; the full output is in $log" >&2
    exit 1
  fi
  mv "$stamp.started" "$stamp"
}

print_build_progress() {
  local line downloads=0 started=$SECONDS module='Building Millrace ([A-Za-z ]+) [0-9].*(\[[0-9/]+\])'
  while IFS= read -r line; do
    if [[ $line =~ $module ]]; then
      printf '%5d s  %s %s\n' $((SECONDS - started)) "${BASH_REMATCH[2]}" "${BASH_REMATCH[1]}"
    elif [[ $line == *"Downloaded from"* ]] && [ $((++downloads % 100)) -eq 0 ]; then
      printf '%5d s  %d files downloaded\n' $((SECONDS - started)) "$downloads"
    fi
  done
}

# Builds the broker and the CLI, unless they were built after the last change, by this script or by 'mvn package'.
build_broker_and_cli() {
  build_unless broker_and_cli_are_current package_broker_and_cli
}

broker_and_cli_are_current() {
  local module stamp="$MILLRACE_HOME/target/millrace-built" sources=("$MILLRACE_HOME/pom.xml")
  local broker="$MILLRACE_HOME/broker/target/millrace-broker.jar" cli="$MILLRACE_HOME/cli/target/millrace-cli.jar"
  for module in protocol{/core,} common raft partition{,/object-store,/tiering} controller broker \
    broker/{errors,schema,node,coordinator-messages,coordinator,requests,kafka-messages} client{,/copy} cli; do
    sources+=("$MILLRACE_HOME/$module/pom.xml" "$MILLRACE_HOME/$module/src/main")
  done
  [ -f "$broker" ] && [ -d "${broker%/*}/lib" ] && [ -f "$cli" ] && [ -d "${cli%/*}/lib" ] || return 1
  is_stale "$stamp" "${sources[@]}" || return 0
  ! is_stale "$broker" "${sources[@]}" && ! is_stale "$cli" "${sources[@]}"
}

package_broker_and_cli() {
  maven_package "$MILLRACE_HOME/target/millrace-built" broker,cli -Dmaven.test.skip
}

# Compiles the test classes of a module if they are missing or out of date.
build_test_classes() {
  build_unless test_classes_are_current package_test_classes "$1"
}

test_classes_are_current() {
  local classes="$MILLRACE_HOME/$1/target/test-classes/io" stamp="$MILLRACE_HOME/target/millrace-built-${1##*/}"
  local sources=("$MILLRACE_HOME"/{*,*/*}/src/main "$MILLRACE_HOME/$1/src/test")
  [ -d "$classes" ] && { ! is_stale "$stamp" "${sources[@]}" || ! is_stale "$classes" "${sources[@]}"; }
}

package_test_classes() {
  maven_package "$MILLRACE_HOME/target/millrace-built-${1##*/}" "$1" -DskipTests
}
