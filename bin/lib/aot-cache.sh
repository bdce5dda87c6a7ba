# Sourced by bin/millrace: finds the caches that aot-training.sh creates. The broker has an AOT cache. A JVM loads all
# classes of such a cache when it starts, which would slow short commands, so the CLI has a class data sharing archive.
# shellcheck shell=bash disable=SC2154 # bin/millrace sets the variables that are not defined here.

# A JVM that cannot use its cache starts without it, which needs no warning.
CACHE_LOG='-Xlog:aot*=off,cds*=off'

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

# Whether the cache exists, and no jar was written after it. The JVM would refuse it even if the content is the same.
# Usage: cache_is_fresh CACHE JAR LIB
cache_is_fresh() {
  local jar
  [ -r "$1" ] || return 1
  for jar in "$2" "$3"/*.jar; do
    [ ! "$jar" -nt "$1" ] || return 1
  done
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
    *.aot) CACHE_FLAGS=("-XX:AOTCache=$cache" "$CACHE_LOG") ;;
    *) CACHE_FLAGS=("-XX:SharedArchiveFile=$cache" "$CACHE_LOG") ;;
  esac
}
