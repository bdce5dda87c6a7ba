# Three secure brokers in three racks, with tiered storage. In the root of a checkout:
#
#   mvn -B -DskipTests package
#   docker build -f deploy/docker/Dockerfile -t millrace:4.0.0 .
#   bin/millrace security init deploy/compose/secrets --context compose --host 'localhost,broker-{id}'
#   sudo chown -R 10001 deploy/compose/secrets/broker-*
#   docker compose -f deploy/compose/compose.yaml up --wait
#   bin/millrace context use compose && bin/millrace cluster status
#
# Programs on the host connect to localhost:9092. Containers in the network millrace_default connect to broker-1:9092.
# The console and the schema registry are at https://localhost:9192.
name: millrace

x-broker: &broker
  image: millrace:4.0.0
  pull_policy: never
  command: [broker, start, --config, /security/security.conf]
  restart: unless-stopped
  stop_grace_period: 60s # must exceed millrace.shutdown-timeout
  mem_limit: 1g
  # It passes when the broker's replicas have caught up. Each check starts a JVM, so the interval is long.
  healthcheck:
    test: millrace wait-ready --broker $$MILLRACE_BROKER_ID,localhost:9192 --tls-ca /security/ca.pem --timeout 30s
    interval: 15s
    timeout: 60s
    start_period: 1h
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-environment: &environment
  MILLRACE_CLUSTER_SEEDS: broker-1:9192,broker-2:9192,broker-3:9192
  MILLRACE_CLUSTER_METADATA_VOTERS: 1,2,3
  MILLRACE_CLUSTER_BIND_HOST: 0.0.0.0
  MILLRACE_CLIENT_HOST: 0.0.0.0
  MILLRACE_LISTENERS_EXTERNAL_PORT: 19092
  MILLRACE_LISTENERS_EXTERNAL_ADVERTISED_HOST: localhost
  MILLRACE_HTTP_HOST: 0.0.0.0
  # A volume that all brokers share. For S3, use s3://BUCKET/PREFIX, and add the AWS_ variables with the credentials.
  MILLRACE_REMOTE_STORAGE_URL: file:///tiered

services:
  broker-1:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_BROKER_ID: 1
      MILLRACE_RACK: rack-1
      MILLRACE_CLUSTER_HOST: broker-1
      MILLRACE_CLIENT_ADVERTISED_HOST: broker-1
      MILLRACE_HTTP_ADVERTISED_HOST: broker-1
      MILLRACE_LISTENERS_EXTERNAL_ADVERTISED_PORT: 9092
    ports: ["127.0.0.1:9092:19092", "127.0.0.1:9192:9192"]
    volumes: ["data-1:/data", "tiered:/tiered", "./secrets/broker-1:/security:ro"]
  broker-2:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_BROKER_ID: 2
      MILLRACE_RACK: rack-2
      MILLRACE_CLUSTER_HOST: broker-2
      MILLRACE_CLIENT_ADVERTISED_HOST: broker-2
      MILLRACE_HTTP_ADVERTISED_HOST: broker-2
      MILLRACE_LISTENERS_EXTERNAL_ADVERTISED_PORT: 9093
    ports: ["127.0.0.1:9093:19092", "127.0.0.1:9193:9192"]
    volumes: ["data-2:/data", "tiered:/tiered", "./secrets/broker-2:/security:ro"]
  broker-3:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_BROKER_ID: 3
      MILLRACE_RACK: rack-3
      MILLRACE_CLUSTER_HOST: broker-3
      MILLRACE_CLIENT_ADVERTISED_HOST: broker-3
      MILLRACE_HTTP_ADVERTISED_HOST: broker-3
      MILLRACE_LISTENERS_EXTERNAL_ADVERTISED_PORT: 9094
    ports: ["127.0.0.1:9094:19092", "127.0.0.1:9194:9192"]
    volumes: ["data-3:/data", "tiered:/tiered", "./secrets/broker-3:/security:ro"]

volumes:
  data-1:
  data-2:
  data-3:
  tiered:
