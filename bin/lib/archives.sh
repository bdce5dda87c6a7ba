# Sourced by bin/millrace: creates the class data sharing archives of the broker and the CLI, which shorten their start
# times. The JVM builds each from a list of classes, which .ci/class-lists records.
# shellcheck shell=bash disable=SC2154 # bin/millrace sets the variables that are not defined here.

class_archives_usage() {
  cat <<EOF
Usage: millrace class-archives

Creates the class data sharing archives with which the broker and the CLI start faster, unless they are up to date.
That takes up to a minute. Run it after you install or upgrade Millrace or Java, as the user that runs the broker.
The quickstart, the systemd unit and the image run it themselves. It also replaces a damaged archive, which can crash
the JVM at its start.

The archives take about 250 MB, in $ARCHIVE_DIR.
In a distribution, \$XDG_CACHE_HOME selects that directory.
EOF
}

# Whether this JVM accepts an archive. It refuses one of another Java release, with other jars, or with a wrong checksum.
# Usage: archive_is_current ARCHIVE JAR LIB
archive_is_current() {
  [ "$1" -nt "$2" ] && archive_java -Xshare:on -XX:+VerifySharedSpaces "-XX:SharedArchiveFile=$1" \
    -cp "$(class_path "$2" "$3")" -version >/dev/null 2>&1
}

# Runs a JVM without the user's options, which could load an agent or open a port.
archive_java() {
  env -u JAVA_TOOL_OPTIONS -u JDK_JAVA_OPTIONS -u _JAVA_OPTIONS "$JAVA" "${COMMON_FLAGS[@]}" -XX:+UseG1GC -Xmx512m "$@"
}

# Writes to a temporary file first, because a truncated archive would crash every later start.
# Usage: create_archive NAME ARCHIVE JAR LIB
create_archive() {
  local name="$1" archive="$2" new="$2.$$" output
  ! archive_is_current "$2" "$3" "$4" || return 0
  if ! { mkdir -p "$ARCHIVE_DIR" && [ -w "$ARCHIVE_DIR" ]; } 2>/dev/null; then
    echo "millrace: $ARCHIVE_DIR is not writable, so the $name will start more slowly" >&2
    return 1
  fi
  # Concurrent commands take turns, so that only the first does the work. Without 'flock', each does it.
  if command -v flock >/dev/null; then
    exec 9>"$ARCHIVE_DIR/$name.lock" && flock 9
    ! archive_is_current "$2" "$3" "$4" || return 0
  fi
  echo "creating the class archive of the $name, which shortens its starts" >&2
  rm -f "$ARCHIVE_DIR"/*"$name.jsa"* # also those of earlier builds and of interrupted attempts
  if output="$(archive_java -Xshare:dump "-XX:SharedClassListFile=$MILLRACE_HOME/bin/lib/$name.classlist" \
    "-XX:SharedArchiveFile=$new" "${ARCHIVE_LOG[@]}" -cp "$(class_path "$3" "$4")" 2>&1)" &&
    chmod a+r "$new" && sync "$new" && mv -f "$new" "$archive"; then
    return 0
  fi
  rm -f "$new"
  echo "millrace: cannot create $archive, so the $name will start more slowly: $(echo "$output" | tail -n 5)" >&2
  return 1
}

# Creates both archives in parallel, and fails if one is missing afterwards.
class_archives() {
  local cli status=0
  case "$*" in
    "") ;;
    -h | --help) class_archives_usage && return 0 ;;
    *) class_archives_usage >&2 && return 2 ;;
  esac
  find_java
  build_if_needed
  create_archive cli "$CLI_ARCHIVE" "$CLI_JAR" "$CLI_LIB" &
  cli=$!
  create_archive broker "$BROKER_ARCHIVE" "$BROKER_JAR" "$BROKER_LIB" || status=1
  wait "$cli" || status=1
  return "$status"
}
