# Sourced by bin/bench: stops a benchmark before it fills a disk.
# shellcheck shell=bash

# The brokers write up to 1 GB a second, and take a few seconds to stop.
FREE_GIB_MIN="${BENCH_FREE_GIB_MIN:-5}"

# Fails with a message if the file system of one of the directories is nearly full.
check_free_space() {
  local directory free_gib
  for directory in "$@"; do
    free_gib="$(df -Pk "$directory" | awk 'NR == 2 { print int($4 / 1048576) }')"
    if [ "$free_gib" -lt "$FREE_GIB_MIN" ]; then
      echo "bench: stopping, because the disk of $directory has $free_gib GiB free; BENCH_FREE_GIB_MIN is" \
        "$FREE_GIB_MIN. Free some space, point TMPDIR and BENCH_OUT to a larger disk, or lower --seconds." >&2
      return 1
    fi
  done
}

# Checks the directories now, and then every second until this process ends, also after an exec. On SIGTERM, each
# benchmark stops its servers and deletes their data.
guard_free_space() {
  check_free_space "$@" || exit 1
  while sleep 1 && kill -0 $$ 2>/dev/null; do
    check_free_space "$@" || { kill $$ && break; }
  done >/dev/null &
}
