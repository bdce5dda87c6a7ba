# Kafka's own tools and clients, for the checks that run them unmodified. Sourced by the scripts in bin/ and .ci/.
# shellcheck shell=bash disable=SC2154 # The caller sets MILLRACE_HOME.

KAFKA_VERSION="$(sed -n 's|.*<kafka.version>\(.*\)</kafka.version>.*|\1|p' "$MILLRACE_HOME/pom.xml")"
KAFKA_LIB="$MILLRACE_HOME/cluster-tests/target/kafka/$KAFKA_VERSION"

# Fills $KAFKA_LIB with the tools, and $KAFKA_LIB/../clients with older versions of kafka-clients.
download_kafka_tools() {
  local project="$MILLRACE_HOME/cluster-tests/kafka/pom.xml"
  [ ! "$KAFKA_LIB/complete" -nt "$project" ] || return 0
  echo "millrace: downloading the tools of Kafka $KAFKA_VERSION" >&2
  mvn -B -q -f "$project" -Dkafka.version="$KAFKA_VERSION" package >&2
  touch "$KAFKA_LIB/complete"
}
