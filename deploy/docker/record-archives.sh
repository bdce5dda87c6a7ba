#!/usr/bin/env bash
# Runs a quickstart during the build of the image, so that it leaves the class archives of the broker and the CLI in the
# cache directory. On a busy machine, one of its requests can time out, so it gets several attempts.
set -euo pipefail
export XDG_STATE_HOME=/tmp/state

has_archive() { compgen -G "$XDG_CACHE_HOME/millrace/*/$1.jsa" >/dev/null; }

for attempt in 1 2 3; do
  # The broker's archive is complete only if it has served the whole quickstart.
  complete=yes
  millrace quickstart --brokers 1 --fixed-heap --timeout 10m || complete=""
  millrace quickstart stop || complete=""
  rm -rf "$XDG_STATE_HOME"
  if [ -n "$complete" ] && has_archive broker && has_archive cli; then
    chmod -R a+rX "$XDG_CACHE_HOME/millrace" # The image may run under another user id.
    exit 0
  fi
  rm -rf "${XDG_CACHE_HOME:?}"/millrace/*
  echo "millrace: attempt $attempt has not recorded the class archives" >&2
done
echo "millrace: cannot record the class archives. To build without them, add --build-arg CLASS_ARCHIVES=off" >&2
exit 1
