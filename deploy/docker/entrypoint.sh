#!/usr/bin/env bash
# The entry point of the image. It replaces itself with the JVM, so that the broker receives signals.
set -euo pipefail

# The broker cannot change the mode of a volume that belongs to root, as in Kubernetes. Protect each file instead.
if [ $# -eq 0 ] || [ "$1" = --dev ] || [ "$1 ${2:-}" = "broker start" ]; then
  umask 027
fi

if [ "${1:-}" = --dev ]; then
  echo "millrace: --dev turns security off. Any client that reaches a port can read and delete all data." >&2
  export HOSTNAME
  exec millrace broker start --config /opt/millrace/docker/dev.conf "${@:2}"
elif [ "${1:-}" = sh ]; then
  # Testcontainers starts the broker through 'sh -c', and does not replace the entry point.
  exec "$@"
elif [ $# -gt 0 ]; then
  exec millrace "$@"
elif [ -n "${MILLRACE_CLIENT_HOST:-}" ]; then
  exec millrace broker start
fi

cat >&2 <<'END'
millrace: the broker is not configured, so no client outside this container could reach it.

For development, start a single broker without security:
  docker run -p 127.0.0.1:9092:9092 -p 127.0.0.1:9192:9192 IMAGE --dev

For production, run 'millrace security init' and pass 'broker start --config FILE'.
See /opt/millrace/deploy/README.md. Pass --help to list the other commands.
END
exit 2
