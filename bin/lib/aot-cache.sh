# Sourced by bin/millrace: finds the caches that aot-training.sh creates. The broker has an AOT cache. A JVM loads all
# classes of such a cache when it starts, which would slow short commands, so the CLI has a class data sharing archive.
# shellcheck shell=bash disable=SC2154 # bin/millrace sets the variables that are not defined here.

# A JVM that cannot use its cache starts without it, which needs no warning.
CACHE_LOG='-Xlog:aot*=off,cds*=off'
# Java 25 would put machine code for one CPU into the AOT cache, and crash when it runs it on another (JDK-8388703).
NO_MACHINE_CODE=-XX:-AOTAdapterCaching

# Prints the path of the cache for this Java release, these options and these jars. Only the checksums identify a build,
# because the jars of a distribution have a fixed date, and the other libraries have their version in their name.
# Usage: cache_file NAME JAR LIB
cache_file() {
  local LC_ALL=C sum
  sum="$({
    cksum "$JAVA_RELEASE" "$MILLRACE_HOME/bin/lib/jvm/"*.options "$2" "$3"/millrace-*.jar 2>/dev/null || true
    class_path "$2" "$3"
  } | cksum)"
  echo "$CACHE_DIR/${sum%% *}-$1"
}

# Whether the cache exists, and is newer than all jars. The JVM refuses it after a jar was rewritten, even unchanged.
# Usage: cache_is_fresh CACHE JAR LIB
cache_is_fresh() {
  local jar
  [ -r "$1" ] || return 1
  for jar in "$2" "$3"/*.jar; do
    [ ! "$jar" -nt "$1" ] || return 1
  done
}

caches_are_fresh() {
  cache_is_fresh "$(cache_file broker.aot "$BROKER_JAR" "$BROKER_LIB")" "$BROKER_JAR" "$BROKER_LIB" &&
    cache_is_fresh "$(cache_file cli.jsa "$CLI_JAR" "$CLI_LIB")" "$CLI_JAR" "$CLI_LIB"
}

# Whether this user can write to the directory of the caches, or create it.
can_write_caches() {
  local directory="$CACHE_DIR"
  while [ ! -e "$directory" ]; do directory="$(dirname "$directory")"; done
  [ -d "$directory" ] && [ -w "$directory" ]
}

# Sets CACHE_FLAGS to the options that use a cache. Fails if there is none, or if the user's options control class data
# sharing, with which the JVM would refuse to start.
# Usage: select_cache NAME JAR LIB USER_OPTIONS
select_cache() {
  local cache sharing='-Xshare:|-XX:(AOT|SharedArchiveFile|SharedClassListFile|DumpLoadedClassList|ArchiveClasses)'
  ! has_option "$sharing" "$4" || return 1
  cache="$(cache_file "$1" "$2" "$3")"
  cache_is_fresh "$cache" "$2" "$3" || return 1
  # shellcheck disable=SC2034 # The caller uses it.
  case "$1" in
    *.aot) CACHE_FLAGS=("-XX:AOTCache=$cache" "$NO_MACHINE_CODE" "$CACHE_LOG") ;;
    *) CACHE_FLAGS=("-XX:SharedArchiveFile=$cache" "$CACHE_LOG") ;;
  esac
}
