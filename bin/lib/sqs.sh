# Third-party Java programs for SQS, which run unmodified. Sourced by the scripts in .ci/ and by ElasticMqProcess.
# shellcheck shell=bash disable=SC2154 # The caller sets MILLRACE_HOME.

SQS_LIB="$MILLRACE_HOME/tests/cluster/target/sqs"

# Fills $SQS_LIB/PROFILE with the jars of a profile of tests/cluster/sqs/pom.xml.
download_sqs_jars() {
  local project="$MILLRACE_HOME/tests/cluster/sqs/pom.xml" directory="$SQS_LIB/${1:?}"
  [ ! "$directory/complete" -nt "$project" ] || return 0
  rm -rf "$directory"
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" mvn -B -q -f "$project" -P "$1" \
    org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
    -DincludeScope=runtime -DoutputDirectory="$directory" >&2
  touch "$directory/complete"
}
