version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    groups:
      maven:
        update-types: [minor, patch]
    ignore:
      # Later releases of Akka are not under the Apache License (docs/dev/codebase.md#akka-versions).
      - dependency-name: com.typesafe.akka:*
      - dependency-name: com.lightbend.akka*
      # Akka's artifacts are for Scala 2.13 and Jackson 2.
      - dependency-name: org.scala-lang:*
        update-types: [version-update:semver-major]
      - dependency-name: com.fasterxml.jackson*
        update-types: [version-update:semver-major]
      - dependency-name: com.networknt:json-schema-validator
        update-types: [version-update:semver-major]
      # See protoc.version and jqwik.version in pom.xml.
      - dependency-name: com.google.protobuf:protoc
        update-types: [version-update:semver-major]
      - dependency-name: net.jqwik:*
      # Later releases change the results of stored expressions.
      - dependency-name: dev.cel:cel
      # This must be the version that Akka's remoting uses.
      - dependency-name: org.agrona:agrona
      # This must be the version that Micrometer requires.
      - dependency-name: io.prometheus:*
      # jqwik, ArchUnit and Jazzer must share one JUnit platform.
      - dependency-name: org.junit*
        update-types: [version-update:semver-major]
      # The broker and the mirror use Kafka's internals (docs/dev/requests.md#the-kafka-protocol and
      # docs/dev/recovery.md#imports-that-keep-offsets).
      - dependency-name: org.apache.kafka:*
      # CVE-2026-22028 affects these releases.
      - dependency-name: org.webjars.npm:preact
        versions: ["[10.26.5,10.26.10)", "[10.27.0,10.27.3)", "[10.28.0,10.28.2)"]

  - package-ecosystem: npm
    directories:
      [/.ci/eslint, /tests/cluster/console, /tests/cluster/kafka, /tests/cluster/schemas, /tests/cluster/sqs,
       /samples/node, /samples/sqs-consumer]
    schedule:
      interval: monthly
    groups:
      npm:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/toolchain]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
