#!/usr/bin/env bash
# The script that Testcontainers' KafkaContainer runs as /etc/kafka/docker/run. It translates Kafka's variables, and
# starts one broker without security. Arguments go to 'millrace broker start'. See testkit/README.md#testcontainers.
set -euo pipefail

# The settings that have the same meaning and unit as in Kafka, without the prefixes KAFKA_ and MILLRACE_.
declare -A SETTINGS=(
  [BROKER_RACK]=RACK
  [CONNECTIONS_MAX_IDLE_MS]=CLIENT_IDLE_TIMEOUT
  [GROUP_INITIAL_REBALANCE_DELAY_MS]=GROUPS_INITIAL_REBALANCE_DELAY
  [GROUP_MAX_SESSION_TIMEOUT_MS]=GROUPS_MAX_SESSION_TIMEOUT
  [GROUP_MIN_SESSION_TIMEOUT_MS]=GROUPS_MIN_SESSION_TIMEOUT
  [LOG_RETENTION_BYTES]=MAX_STORAGE_SIZE
  [LOG_RETENTION_MS]=RETENTION_TIME
  [LOG_SEGMENT_BYTES]=SEGMENT_SIZE
  [MESSAGE_MAX_BYTES]=MAX_MESSAGE_SIZE
  [NODE_ID]=BROKER_ID
  [NUM_PARTITIONS]=DEFAULT_PARTITIONS
  [TRANSACTION_MAX_TIMEOUT_MS]=TRANSACTIONS_MAX_TIMEOUT
)

refuse() {
  echo "millrace: $*" >&2
  exit 2
}

# Sets the variable MILLRACE_$1 to $2, unless it is already set.
set_if_unset() {
  local variable=MILLRACE_$1
  export "$variable=${!variable-$2}"
}

# Prints what follows the prefix $2 in an item of the comma-separated list $1. Fails if no item has that prefix.
lookup() {
  [[ ,${1// /} =~ ,"$2"([^,]*) ]] && echo "${BASH_REMATCH[1]}"
}

translate_settings() {
  local variable name
  for variable in "${!KAFKA_@}"; do
    name=${variable#KAFKA_}
    case $name in
      LISTENERS | ADVERTISED_LISTENERS | LISTENER_SECURITY_PROTOCOL_MAP) ;; # See translate_listeners.
      CONTROLLER_QUORUM_VOTERS)
        [[ ${!variable} != *,* ]] ||
          refuse "$variable is '${!variable}', but only one broker is supported. For a cluster, use the testkit."
        ;;
      # KafkaContainer always sets these, and a single broker does not need them.
      PROCESS_ROLES | CONTROLLER_LISTENER_NAMES | INTER_BROKER_LISTENER_NAME | LOG_FLUSH_INTERVAL_MESSAGES) ;;
      OFFSETS_TOPIC_NUM_PARTITIONS | OFFSETS_TOPIC_REPLICATION_FACTOR) ;;
      TRANSACTION_STATE_LOG_MIN_ISR | TRANSACTION_STATE_LOG_REPLICATION_FACTOR) ;;
      AUTO_CREATE_TOPICS_ENABLE) set_if_unset AUTO_CREATE_TOPICS "${!variable,,}" ;; # Kafka also accepts 'False'.
      *)
        if [ -n "${SETTINGS[$name]:-}" ]; then
          set_if_unset "${SETTINGS[$name]}" "${!variable}"
        else
          echo "millrace: $variable is ignored. See /opt/millrace/testkit/README.md#testcontainers." >&2
        fi
        ;;
    esac
  done
}

# The first advertised listener is the one that the test connects to. The others become named listeners.
translate_listeners() {
  local listeners listener name host protocol address section hosts=""
  IFS=, read -ra listeners <<<"${KAFKA_ADVERTISED_LISTENERS// /}"
  for listener in "${listeners[@]}"; do
    [[ $listener =~ ^([A-Za-z0-9_-]+)://(.+):([0-9]+)$ ]] ||
      refuse "'$listener' in KAFKA_ADVERTISED_LISTENERS is not NAME://HOST:PORT. Pass HOST:PORT to withListener."
    name=${BASH_REMATCH[1]} host=${BASH_REMATCH[2]}
    protocol=$(lookup "${KAFKA_LISTENER_SECURITY_PROTOCOL_MAP:-}" "$name:") || protocol=$name
    [ "${protocol^^}" = PLAINTEXT ] ||
      refuse "the listener $name uses $protocol, but only PLAINTEXT is supported in" \
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP. To test with security, use the testkit."
    address=$(lookup "${KAFKA_LISTENERS:-}" "$name://") ||
      refuse "the listener $name is advertised, but KAFKA_LISTENERS is '${KAFKA_LISTENERS:-}'. Add it there."
    if [ -z "$hosts" ]; then section=CLIENT; else section=LISTENERS_${name//-/_}; fi
    set_if_unset "${section^^}_PORT" "${address##*:}"
    set_if_unset "${section^^}_ADVERTISED_HOST" "$host"
    set_if_unset "${section^^}_ADVERTISED_PORT" "${listener##*:}"
    hosts+=${hosts:+,}$host
  done
  set_if_unset HTTP_ALLOWED_HOSTS "$hosts"
}

# The image needs no curl for this, and a second JVM would slow the start of the broker.
is_ready() (
  exec 3<>"/dev/tcp/127.0.0.1/${MILLRACE_HTTP_PORT:-9192}" &&
    printf 'GET /ready HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' >&3 &&
    [[ $(timeout 5 cat <&3) == "HTTP/1.1 200 "* ]]
)

# Prints the line of Kafka's log that KafkaContainer waits for. $$ is the broker, which replaces this script.
report_readiness() {
  until is_ready 2>/dev/null; do
    kill -0 $$ 2>/dev/null || return 0
    sleep 0.1
  done
  echo "millrace: the broker is ready. For Testcontainers: Transitioning from RECOVERY to RUNNING"
}

[ -n "${KAFKA_ADVERTISED_LISTENERS:-}" ] ||
  refuse "KAFKA_ADVERTISED_LISTENERS is not set. This script is for Testcontainers; otherwise pass --dev to the image."
translate_settings
translate_listeners
set_if_unset CLIENT_HOST 0.0.0.0
set_if_unset HTTP_HOST 0.0.0.0
set_if_unset HTTP_ADVERTISED_HOST localhost
set_if_unset SECURITY_ALLOW_INSECURE true
set_if_unset AUTO_CREATE_TOPICS on
set_if_unset CLUSTER_BOOTSTRAP_DELAY 0
set_if_unset CLUSTER_METADATA_VOTERS "${MILLRACE_BROKER_ID:-1}"

echo "millrace: security is off. Any client that reaches a port can read and delete all data." >&2
report_readiness &
exec millrace broker start "$@"
