<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.millrace</groupId>
  <artifactId>millrace</artifactId>
  <version>4.0.0</version>
  <packaging>pom</packaging>
  <name>Millrace</name>
  <description>A distributed message queue on Akka: every partition is a Raft group.</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
    </license>
  </licenses>

  <!-- A module depends only on modules that are listed before it. -->
  <modules>
    <module>tests/support</module>
    <module>protocol/core</module>
    <module>protocol</module>
    <module>common</module>
    <module>raft</module>
    <module>partition</module>
    <module>partition/object-store</module>
    <module>partition/tiering</module>
    <module>broker/errors</module>
    <module>controller</module>
    <module>broker/node</module>
    <module>broker/schema</module>
    <module>broker/coordinator-messages</module>
    <module>broker/coordinator</module>
    <module>broker/requests</module>
    <module>broker/kafka-messages</module>
    <module>broker</module>
    <module>client</module>
    <module>client/copy</module>
    <module>cli</module>
    <module>testkit/embedded-broker</module>
    <module>testkit</module>
    <module>client/akka-grpc</module>
    <module>client/connectors</module>
    <module>samples</module>
    <module>tests/integration</module>
    <module>tests/docs</module>
    <module>tests/cluster</module>
  </modules>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- Fixed, so that the same sources give the same jars. -->
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>

    <akka.version>2.8.5</akka.version>
    <akka.http.version>10.5.3</akka.http.version>
    <akka.grpc.version>2.3.4</akka.grpc.version>
    <akka.management.version>1.4.0</akka.management.version>
    <scala.version>2.13.18</scala.version>
    <scala.binary.version>2.13</scala.binary.version>
    <protobuf.version>4.37.1</protobuf.version>
    <!-- Generated code refuses a runtime that is older than its protoc. Like grpc-java, ours accepts 3.25 and 4. -->
    <protoc.version>3.25.9</protoc.version>
    <grpc.version>1.86.0</grpc.version>
    <netty.version>4.2.22.Final</netty.version>
    <jackson.version>2.23.1</jackson.version>
    <slf4j.version>2.0.20</slf4j.version>
    <logback.version>1.6.10</logback.version>
    <micrometer.version>1.18.1</micrometer.version>
    <prometheus.version>1.10.0</prometheus.version>
    <opentelemetry.version>1.69.1</opentelemetry.version>
    <aws.version>2.61.10</aws.version>
    <httpcore.version>5.5.1</httpcore.version>
    <picocli.version>4.7.7</picocli.version>
    <leveldbjni.version>1.18.2</leveldbjni.version>
    <lz4.version>1.17.1</lz4.version>
    <snappy.version>1.1.10.13</snappy.version>
    <zstd.version>1.6.0-3</zstd.version>
    <jspecify.version>1.0.1</jspecify.version>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>

    <junit.version>5.14.5</junit.version>
    <assertj.version>3.27.7</assertj.version>
    <!-- From 1.10, its terms exclude coding agents, and it prints instructions for them in the test output. -->
    <jqwik.version>1.9.3</jqwik.version>
    <jazzer.version>0.30.0</jazzer.version>
    <jacoco.version>0.8.16</jacoco.version>
    <archunit.version>1.5.1</archunit.version>
    <!-- The source of kafka-messages, the client in tests, and the server that bin/bench starts. -->
    <kafka.version>4.4.0</kafka.version>
    <h2.version>2.6.260</h2.version>
    <nats.version>2.27.0</nats.version>

    <!-- The checks that are excluded from -Xlint:all. -->
    <lint.excluded>-processing,-serial,-classfile</lint.excluded>
    <!-- JaCoCo adds its agent to this property. -->
    <argLine/>
    <test.heap>1g</test.heap>
    <!-- More options for the test JVMs. -->
    <test.options/>
    <!-- Huge pages and fewer early collections save about a tenth of the CPU time. Other systems ignore them. -->
    <test.memory>-XX:+UseParallelGC -Xms256m -XX:MetaspaceSize=256m -XX:+IgnoreUnrecognizedVMOptions -XX:+UseTransparentHugePages -Xlog:pagesize=off -XX:+DisplayVMOutputToStderr</test.memory>
    <!-- The JVMs that share a module's slow tests. The fast tests are too short to repay the warm-up of a second one. -->
    <test.processes>1</test.processes>
    <test.forks>1</test.forks>
    <!-- Most tests are too short to gain from C2. With C1 alone, the default code cache of 48 MiB is too small. -->
    <test.compiler>-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=240m</test.compiler>
    <!-- The fast tier. The profiles "slow" and "full" override these. -->
    <test.excludedTags>slow,mutants,full</test.excludedTags>
    <!-- The percentage of the seeds and mutants that run, and the first seed. See the class Scale. -->
    <sim.scale>1</sim.scale>
    <sim.from>1</sim.from>
  </properties>

  <dependencyManagement>
    <dependencies>
      <!-- BOMs. The first one that lists an artifact wins, so overrides of Akka's versions come before akka-bom. -->
      <!-- One Jackson, newer than the one Akka brings, because of its security fixes. -->
      <dependency>
        <groupId>com.fasterxml.jackson</groupId>
        <artifactId>jackson-bom</artifactId>
        <version>${jackson.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- One grpc-java for client and Akka gRPC. Its code generator must be on Central too. -->
      <dependency>
        <groupId>io.grpc</groupId>
        <artifactId>grpc-bom</artifactId>
        <version>${grpc.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- The runtime. The module protocol is compiled with an older one; see protoc.version. -->
      <dependency>
        <groupId>com.google.protobuf</groupId>
        <artifactId>protobuf-bom</artifactId>
        <version>${protobuf.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- The sockets and the HTTP/2 codec of the client and replication ports. -->
      <dependency>
        <groupId>io.netty</groupId>
        <artifactId>netty-bom</artifactId>
        <version>${netty.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- Tracing: the API in the client, the SDK and the OTLP exporter in the broker. -->
      <dependency>
        <groupId>io.opentelemetry</groupId>
        <artifactId>opentelemetry-bom</artifactId>
        <version>${opentelemetry.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- Holds Jupiter and the platform under jqwik and ArchUnit to one version, or engines silently run nothing. -->
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>${junit.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- 2.8.5 is the last release under Apache 2.0. Without the BOM, Akka gRPC brings akka-stream 2.7.0, which throws at start-up. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-bom_${scala.binary.version}</artifactId>
        <version>${akka.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>

      <!-- Modules. -->
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-test-support</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-protocol-core</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-protocol</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-common</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-raft</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-partition</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-object-store</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-tiering</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-schema</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-errors</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-controller</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-node</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-coordinator-messages</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-coordinator</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-requests</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-kafka-messages</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-broker</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-client</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-copy</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.millrace</groupId>
        <artifactId>millrace-cli</artifactId>
        <version>${project.version}</version>
      </dependency>

      <!-- The HTTP/2 server for gRPC: the last Apache 2.0 line with the rapid-reset fix. Its BOM is not on Central. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-http_${scala.binary.version}</artifactId>
        <version>${akka.http.version}</version>
      </dependency>
      <!-- Same family as akka-http: mixed versions fail at start-up. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-http-core_${scala.binary.version}</artifactId>
        <version>${akka.http.version}</version>
      </dependency>
      <!-- Same family as akka-http; comes with Akka Management. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-http-spray-json_${scala.binary.version}</artifactId>
        <version>${akka.http.version}</version>
      </dependency>
      <!-- Same family as akka-http. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-parsing_${scala.binary.version}</artifactId>
        <version>${akka.http.version}</version>
      </dependency>
      <!-- Issues certificates, and reads the private key formats that the JDK cannot. -->
      <dependency>
        <groupId>org.bouncycastle</groupId>
        <artifactId>bcpkix-jdk18on</artifactId>
        <version>1.87</version>
      </dependency>
      <!-- The HTTP client for S3, newer than the one that the AWS SDK brings. -->
      <dependency>
        <groupId>org.apache.httpcomponents.client5</groupId>
        <artifactId>httpclient5</artifactId>
        <version>5.7</version>
      </dependency>
      <dependency>
        <groupId>org.apache.httpcomponents.core5</groupId>
        <artifactId>httpcore5</artifactId>
        <version>${httpcore.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.httpcomponents.core5</groupId>
        <artifactId>httpcore5-h2</artifactId>
        <version>${httpcore.version}</version>
      </dependency>
      <!-- The parser of settings, newer than the one that Akka brings. -->
      <dependency>
        <groupId>com.typesafe</groupId>
        <artifactId>config</artifactId>
        <version>1.4.10</version>
      </dependency>
      <!-- The YAML parser, newer than the one that Jackson brings. -->
      <dependency>
        <groupId>org.yaml</groupId>
        <artifactId>snakeyaml</artifactId>
        <version>2.7</version>
      </dependency>
      <!-- Recognizes byte order marks. -->
      <dependency>
        <groupId>commons-io</groupId>
        <artifactId>commons-io</artifactId>
        <version>2.22.0</version>
      </dependency>
      <!-- Verifies OAuth 2 bearer tokens. -->
      <dependency>
        <groupId>com.nimbusds</groupId>
        <artifactId>nimbus-jose-jwt</artifactId>
        <version>10.11.2</version>
      </dependency>
      <!-- The persistent map of topics, so that a change of the metadata does not copy all of them. -->
      <dependency>
        <groupId>org.pcollections</groupId>
        <artifactId>pcollections</artifactId>
        <version>5.0.0</version>
      </dependency>
      <!-- The token buckets of quotas, reassignments and compaction. -->
      <dependency>
        <groupId>com.bucket4j</groupId>
        <artifactId>bucket4j_jdk17-core</artifactId>
        <version>8.24.0</version>
      </dependency>
      <!-- Matches the regular expressions of clients in linear time. -->
      <dependency>
        <groupId>com.google.re2j</groupId>
        <artifactId>re2j</artifactId>
        <version>1.9</version>
      </dependency>
      <!-- Maps with primitive keys. Akka's remoting uses the same version. -->
      <dependency>
        <groupId>org.agrona</groupId>
        <artifactId>agrona</artifactId>
        <version>1.17.1</version>
      </dependency>
      <!-- The language of filters. Later releases change the results of stored expressions. -->
      <dependency>
        <groupId>dev.cel</groupId>
        <artifactId>cel</artifactId>
        <version>0.9.0-proto3</version>
        <exclusions>
          <exclusion>
            <groupId>com.google.guava</groupId>
            <artifactId>guava</artifactId>
          </exclusion>
          <exclusion>
            <groupId>com.google.code.findbugs</groupId>
            <artifactId>annotations</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- Server side of the gRPC API, with server reflection. -->
      <dependency>
        <groupId>com.lightbend.akka.grpc</groupId>
        <artifactId>akka-grpc-runtime_${scala.binary.version}</artifactId>
        <version>${akka.grpc.version}</version>
      </dependency>
      <!-- The HTTP port for inspection; 1.4.1 is not complete on Central. -->
      <dependency>
        <groupId>com.lightbend.akka.management</groupId>
        <artifactId>akka-management_${scala.binary.version}</artifactId>
        <version>${akka.management.version}</version>
      </dependency>
      <!-- Cluster members over Akka Management. -->
      <dependency>
        <groupId>com.lightbend.akka.management</groupId>
        <artifactId>akka-management-cluster-http_${scala.binary.version}</artifactId>
        <version>${akka.management.version}</version>
      </dependency>
      <!-- Stores the Raft hard state. This build of LevelDB JNI adds natives for Linux aarch64 and Apple silicon. -->
      <dependency>
        <groupId>io.github.tronprotocol</groupId>
        <artifactId>leveldbjni-all</artifactId>
        <version>${leveldbjni.version}</version>
        <exclusions>
          <!-- The jar already contains its dependencies. -->
          <exclusion>
            <groupId>*</groupId>
            <artifactId>*</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- Jackson CBOR for rare control messages, without the abandoned org.lz4 that it brings. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-serialization-jackson_${scala.binary.version}</artifactId>
        <version>${akka.version}</version>
        <exclusions>
          <exclusion>
            <groupId>org.lz4</groupId>
            <artifactId>lz4-java</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- The maintained fork of org.lz4:lz4-java, with the same packages. Only one of them may be present. -->
      <dependency>
        <groupId>at.yawk.lz4</groupId>
        <artifactId>lz4-java</artifactId>
        <version>${lz4.version}</version>
      </dependency>
      <!-- Snappy compression, with the library that Kafka uses. -->
      <dependency>
        <groupId>org.xerial.snappy</groupId>
        <artifactId>snappy-java</artifactId>
        <version>${snappy.version}</version>
      </dependency>
      <!-- zstd compression, also with the library that Kafka uses. -->
      <dependency>
        <groupId>com.github.luben</groupId>
        <artifactId>zstd-jni</artifactId>
        <version>${zstd.version}</version>
      </dependency>
      <!-- Logging facade of Akka and of our code. -->
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-api</artifactId>
        <version>${slf4j.version}</version>
      </dependency>
      <!-- Keeps the command line client silent. -->
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-nop</artifactId>
        <version>${slf4j.version}</version>
      </dependency>
      <!-- Logging of the broker and of the tests. -->
      <dependency>
        <groupId>ch.qos.logback</groupId>
        <artifactId>logback-classic</artifactId>
        <version>${logback.version}</version>
      </dependency>
      <!-- The edition for Java, which CEL needs. grpc-java asks for the one for Android. -->
      <dependency>
        <groupId>com.google.guava</groupId>
        <artifactId>guava</artifactId>
        <version>33.8.0-jre</version>
      </dependency>
      <!-- Protobuf's JSON mapping. Gson has the version that grpc-java uses, and Guava comes from grpc-java. -->
      <dependency>
        <groupId>com.google.code.gson</groupId>
        <artifactId>gson</artifactId>
        <version>2.15.0</version>
      </dependency>
      <dependency>
        <groupId>com.google.protobuf</groupId>
        <artifactId>protobuf-java-util</artifactId>
        <version>${protobuf.version}</version>
        <exclusions>
          <exclusion>
            <groupId>com.google.guava</groupId>
            <artifactId>guava</artifactId>
          </exclusion>
          <exclusion>
            <groupId>com.google.j2objc</groupId>
            <artifactId>j2objc-annotations</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <groupId>io.micrometer</groupId>
        <artifactId>micrometer-core</artifactId>
        <version>${micrometer.version}</version>
      </dependency>
      <!-- Prometheus metrics, without the binary format, which needs another protobuf version. -->
      <dependency>
        <groupId>io.micrometer</groupId>
        <artifactId>micrometer-registry-prometheus</artifactId>
        <version>${micrometer.version}</version>
        <exclusions>
          <exclusion>
            <groupId>io.prometheus</groupId>
            <artifactId>prometheus-metrics-exposition-formats</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- The Prometheus text format, in the version that Micrometer requires. -->
      <dependency>
        <groupId>io.prometheus</groupId>
        <artifactId>prometheus-metrics-exposition-textformats</artifactId>
        <version>${prometheus.version}</version>
      </dependency>
      <!-- Exports spans with the JDK's HTTP client, which avoids OkHttp and Kotlin. -->
      <dependency>
        <groupId>io.opentelemetry</groupId>
        <artifactId>opentelemetry-exporter-otlp</artifactId>
        <version>${opentelemetry.version}</version>
        <exclusions>
          <exclusion>
            <groupId>io.opentelemetry</groupId>
            <artifactId>opentelemetry-exporter-sender-okhttp</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- Latency percentiles without loss of the tail, in the bench command. -->
      <dependency>
        <groupId>org.hdrhistogram</groupId>
        <artifactId>HdrHistogram</artifactId>
        <version>2.2.2</version>
      </dependency>
      <!-- Command lines of broker and client: one jar, no dependencies. -->
      <dependency>
        <groupId>info.picocli</groupId>
        <artifactId>picocli</artifactId>
        <version>${picocli.version}</version>
      </dependency>
      <!-- @NullMarked and @Nullable, which NullAway checks. -->
      <dependency>
        <groupId>org.jspecify</groupId>
        <artifactId>jspecify</artifactId>
        <version>${jspecify.version}</version>
      </dependency>
      <!-- @Immutable, @CheckReturnValue and the like, which Error Prone checks; also pinned for convergence. -->
      <dependency>
        <groupId>com.google.errorprone</groupId>
        <artifactId>error_prone_annotations</artifactId>
        <version>${errorprone.version}</version>
      </dependency>
      <!-- Pinned for convergence: Akka's modules ask for several patch releases. -->
      <dependency>
        <groupId>org.scala-lang</groupId>
        <artifactId>scala-library</artifactId>
        <version>${scala.version}</version>
      </dependency>
      <!-- Pinned for convergence, to the version of scala-library. -->
      <dependency>
        <groupId>org.scala-lang</groupId>
        <artifactId>scala-reflect</artifactId>
        <version>${scala.version}</version>
      </dependency>
      <!-- Without LMDB, JNR and ASM, which serve only durable keys and remembered entities. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-distributed-data_${scala.binary.version}</artifactId>
        <version>${akka.version}</version>
        <exclusions>
          <exclusion>
            <groupId>org.lmdbjava</groupId>
            <artifactId>lmdbjava</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- Without Akka's PEM reader, because ArteryTls provides the TLS engines. -->
      <dependency>
        <groupId>com.typesafe.akka</groupId>
        <artifactId>akka-remote_${scala.binary.version}</artifactId>
        <version>${akka.version}</version>
        <exclusions>
          <exclusion>
            <groupId>com.typesafe.akka</groupId>
            <artifactId>akka-pki_${scala.binary.version}</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <!-- No Netty pipeline compresses HTTP bodies. -->
      <dependency>
        <groupId>io.netty</groupId>
        <artifactId>netty-codec-http</artifactId>
        <version>${netty.version}</version>
        <exclusions>
          <exclusion>
            <groupId>io.netty</groupId>
            <artifactId>netty-codec-compression</artifactId>
          </exclusion>
        </exclusions>
      </dependency>

      <!-- Tests only. -->
      <!-- Fluent assertions. -->
      <dependency>
        <groupId>org.assertj</groupId>
        <artifactId>assertj-core</artifactId>
        <version>${assertj.version}</version>
        <scope>test</scope>
      </dependency>
      <!-- Property-based tests: a seed replays a failure. -->
      <dependency>
        <groupId>net.jqwik</groupId>
        <artifactId>jqwik</artifactId>
        <version>${jqwik.version}</version>
        <scope>test</scope>
      </dependency>
      <!-- Coverage-guided fuzzing. Without JAZZER_FUZZ=1, a fuzz target runs its corpus as an ordinary test. -->
      <dependency>
        <groupId>com.code-intelligence</groupId>
        <artifactId>jazzer-junit</artifactId>
        <version>${jazzer.version}</version>
        <scope>test</scope>
      </dependency>
      <!-- Checks package dependencies. -->
      <dependency>
        <groupId>com.tngtech.archunit</groupId>
        <artifactId>archunit-junit5</artifactId>
        <version>${archunit.version}</version>
        <scope>test</scope>
      </dependency>
      <!-- Oracle for the record batch format. -->
      <dependency>
        <groupId>org.apache.kafka</groupId>
        <artifactId>kafka-clients</artifactId>
        <version>${kafka.version}</version>
      </dependency>

      <!-- The schema languages. The excluded libraries serve container files and code generation. -->
      <!-- 2.x is the last line for Jackson 2. 3.x needs Jackson 3, and Akka needs Jackson 2. -->
      <dependency>
        <groupId>com.networknt</groupId>
        <artifactId>json-schema-validator</artifactId>
        <version>2.0.8</version>
      </dependency>
      <dependency>
        <groupId>org.apache.avro</groupId>
        <artifactId>avro</artifactId>
        <version>1.12.2</version>
        <exclusions>
          <exclusion>
            <groupId>org.apache.commons</groupId>
            <artifactId>commons-compress</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <groupId>com.squareup.wire</groupId>
        <artifactId>wire-schema-jvm</artifactId>
        <version>7.2.2</version>
        <exclusions>
          <exclusion>
            <groupId>com.squareup</groupId>
            <artifactId>kotlinpoet-jvm</artifactId>
          </exclusion>
          <exclusion>
            <groupId>com.palantir.javapoet</groupId>
            <artifactId>javapoet</artifactId>
          </exclusion>
          <exclusion>
            <groupId>com.google.guava</groupId>
            <artifactId>guava</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-stdlib</artifactId>
        <version>2.5.0</version>
      </dependency>

      <!-- Decodes exported spans. -->
      <dependency>
        <groupId>io.opentelemetry.proto</groupId>
        <artifactId>opentelemetry-proto</artifactId>
        <version>1.11.0-alpha</version>
        <scope>test</scope>
      </dependency>

      <!-- DNS messages, for the name server in the tests of seed discovery. -->
      <dependency>
        <groupId>dnsjava</groupId>
        <artifactId>dnsjava</artifactId>
        <version>3.7.1</version>
        <scope>test</scope>
      </dependency>

      <!-- The embedded database of one sample. -->
      <dependency>
        <groupId>com.h2database</groupId>
        <artifactId>h2</artifactId>
        <version>${h2.version}</version>
      </dependency>

      <!-- Benchmarks only. -->
      <!-- The client of one of the peers that Millrace is measured beside. -->
      <dependency>
        <groupId>io.nats</groupId>
        <artifactId>jnats</artifactId>
        <version>${nats.version}</version>
      </dependency>
      <!-- The version that jnats asks for is not on Central. -->
      <dependency>
        <groupId>org.bouncycastle</groupId>
        <artifactId>bcprov-lts8on</artifactId>
        <version>2.73.14</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <!-- Dependencies of every module. -->
  <dependencies>
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
    </dependency>
    <dependency>
      <groupId>com.google.errorprone</groupId>
      <artifactId>error_prone_annotations</artifactId>
    </dependency>
  </dependencies>

  <build>
    <finalName>${project.artifactId}</finalName>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
          <configuration>
            <!-- Build test jars even with -Dmaven.test.skip, or Maven cannot resolve the modules that use them. -->
            <skip>false</skip>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-source-plugin</artifactId>
          <version>3.5.0</version>
          <executions>
            <execution>
              <id>sources</id>
              <goals>
                <goal>jar-no-fork</goal>
              </goals>
            </execution>
          </executions>
        </plugin>
        <!-- For modules with a public API. A missing or invalid comment fails the build. -->
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-javadoc-plugin</artifactId>
          <version>3.12.0</version>
          <configuration>
            <doclint>all</doclint>
            <failOnWarnings>true</failOnWarnings>
            <quiet>true</quiet>
            <notimestamp>true</notimestamp>
            <detectOfflineLinks>false</detectOfflineLinks>
            <excludePackageNames>*.internal:*.internal.*</excludePackageNames>
            <additionalJOption>-J-XX:TieredStopAtLevel=1</additionalJOption>
          </configuration>
          <executions>
            <execution>
              <id>javadoc</id>
              <goals>
                <goal>jar</goal>
              </goals>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-site-plugin</artifactId>
          <version>3.22.0</version>
        </plugin>
        <!-- For scripts that download a tool. -->
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-antrun-plugin</artifactId>
          <version>3.2.0</version>
          <executions>
            <!-- Keeps the runtime dependencies in target/lib. An executable module binds this to a phase. -->
            <execution>
              <id>runtime-lib</id>
              <goals>
                <goal>run</goal>
              </goals>
              <configuration>
                <target>
                  <sync todir="${project.build.directory}/lib">
                    <mappedresources>
                      <restrict>
                        <path refid="maven.runtime.classpath"/>
                        <name name="*.jar"/>
                      </restrict>
                      <flattenmapper/>
                    </mappedresources>
                  </sync>
                </target>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <groupId>com.diffplug.spotless</groupId>
          <artifactId>spotless-maven-plugin</artifactId>
          <version>3.12.0</version>
          <configuration>
            <java>
              <palantirJavaFormat>
                <version>2.103.0</version>
              </palantirJavaFormat>
              <removeUnusedImports/>
              <formatAnnotations/>
            </java>
          </configuration>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.8.0</version>
        <executions>
          <execution>
            <id>required-versions</id>
            <inherited>false</inherited>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <requireJavaVersion>
                  <version>[25,)</version>
                  <message>Millrace needs JDK 25 or later, not ${java.version}. Install it, and set JAVA_HOME.</message>
                </requireJavaVersion>
                <requireMavenVersion>
                  <version>[3.10,)</version>
                  <message>Millrace needs Maven 3.10 or later, not ${maven.version}.</message>
                </requireMavenVersion>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <showWarnings>true</showWarnings>
          <compilerArgs>
            <arg>-parameters</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <!-- Not 3.5.3: it silently skips @ArchTest. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
        <configuration>
          <!-- With parallelism 1, the default on two cores, every CompletableFuture.*Async call starts a thread. -->
          <argLine>@{argLine} -Xmx${test.heap} ${test.memory} ${test.compiler} ${test.options} --enable-native-access=ALL-UNNAMED -Dsun.misc.unsafe.memory.access=allow -Djava.util.concurrent.ForkJoinPool.common.parallelism=2 "-Djava.io.tmpdir=${project.build.directory}"</argLine>
          <excludedGroups>${test.excludedTags}</excludedGroups>
          <systemPropertyVariables>
            <sim.scale>${sim.scale}</sim.scale>
            <sim.from>${sim.from}</sim.from>
            <!-- Otherwise ArchUnit also imports every library class that ours refer to. -->
            <archunit.resolveMissingDependenciesFromClassPath>false</archunit.resolveMissingDependenciesFromClassPath>
            <!-- A busy machine exceeds Akka's limits of 3 and 5 seconds. -->
            <akka.test.single-expect-default>30 s</akka.test.single-expect-default>
            <akka.actor.testkit.typed.single-expect-default>30 s</akka.actor.testkit.typed.single-expect-default>
            <akka.actor.testkit.typed.default-timeout>30 s</akka.actor.testkit.typed.default-timeout>
            <akka.actor.testkit.typed.filter-leeway>30 s</akka.actor.testkit.typed.filter-leeway>
          </systemPropertyVariables>
          <forkCount>${test.forks}</forkCount>
          <trimStackTrace>false</trimStackTrace>
          <redirectTestOutputToFile>true</redirectTestOutputToFile>
          <!-- Timeouts need a separate thread, because CompletableFuture.join cannot be interrupted. -->
          <properties>
            <configurationParameters>
              jqwik.database =
              junit.jupiter.execution.timeout.thread.mode.default = SEPARATE_THREAD
            </configurationParameters>
          </properties>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- A build without tests, such as that of bin/millrace, does not download these libraries. -->
      <id>test-libraries</id>
      <activation>
        <property>
          <name>!maven.test.skip</name>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>org.junit.jupiter</groupId>
          <artifactId>junit-jupiter</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.assertj</groupId>
          <artifactId>assertj-core</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>net.jqwik</groupId>
          <artifactId>jqwik</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.tngtech.archunit</groupId>
          <artifactId>archunit-junit5</artifactId>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <!--
        The Eclipse compiler translates the 600,000 lines that protoc generates three times as fast as javac. A JDK that is
        newer than this compiler uses javac.
      -->
      <id>generated-code</id>
      <activation>
        <jdk>[25,27)</jdk>
        <file>
          <exists>${basedir}/src/main/proto</exists>
        </file>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <executions>
              <execution>
                <id>default-compile</id>
                <configuration>
                  <compilerId>eclipse</compilerId>
                  <showWarnings>false</showWarnings>
                  <proc>none</proc>
                  <!-- Without the options that the lint profile adds for javac. -->
                  <compilerArgs combine.self="override">
                    <arg>-parameters</arg>
                  </compilerArgs>
                  <annotationProcessorPaths combine.self="override"/>
                </configuration>
              </execution>
            </executions>
            <dependencies>
              <!-- This must be the version of plexus-compiler-api that the plugin uses. -->
              <dependency>
                <groupId>org.codehaus.plexus</groupId>
                <artifactId>plexus-compiler-eclipse</artifactId>
                <version>2.17.0</version>
              </dependency>
              <dependency>
                <groupId>org.eclipse.jdt</groupId>
                <artifactId>ecj</artifactId>
                <version>3.47.0</version>
              </dependency>
            </dependencies>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- The modules that the fast tests do not need. -DskipTests also builds them. -->
      <id>all-modules</id>
      <activation>
        <property>
          <name>skipTests</name>
        </property>
      </activation>
      <modules>
        <module>tests/benchmarks</module>
        <module>deploy/distribution</module>
      </modules>
    </profile>
    <profile>
      <!-- The tests of .ci/run. -->
      <id>slow</id>
      <properties>
        <test.excludedTags>full</test.excludedTags>
        <sim.scale>10</sim.scale>
        <test.forks>${test.processes}</test.forks>
      </properties>
    </profile>
    <profile>
      <!-- All tests, seeds and mutants. -->
      <id>full</id>
      <properties>
        <test.excludedTags/>
        <sim.scale>100</sim.scale>
        <test.forks>${test.processes}</test.forks>
      </properties>
    </profile>
    <profile>
      <!-- The static checks. Error Prone runs in Maven's own JVM, and .mvn/jvm.config gives it access to javac. -->
      <id>lint</id>
      <properties>
        <!-- Makes every source file look newer than its class, because Error Prone sees only what is compiled. -->
        <lastModGranularityMs>-2000000000</lastModGranularityMs>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-enforcer-plugin</artifactId>
            <executions>
              <execution>
                <id>enforce</id>
                <goals>
                  <goal>enforce</goal>
                </goals>
                <configuration>
                  <rules>
                    <dependencyConvergence/>
                    <banDuplicatePomDependencyVersions/>
                  </rules>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>com.diffplug.spotless</groupId>
            <artifactId>spotless-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>format-check</id>
                <phase>validate</phase>
                <goals>
                  <goal>check</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <compilerArgs combine.children="append">
                <arg>-Xlint:all,${lint.excluded}</arg>
                <arg>-Werror</arg>
                <arg>-XDcompilePolicy=simple</arg>
                <arg>--should-stop=ifError=FLOW</arg>
                <!-- The disabled checks refuse private base classes, List.of() beside a new list, and named templates. -->
                <arg>-Xplugin:ErrorProne -XepDisableWarningsInGeneratedCode -XepExcludedPaths:.*/generated-sources/.* -Xep:MissingSummary:OFF -Xep:ExposedPrivateType:OFF -Xep:MixedMutabilityReturnType:OFF -Xep:InlineFormatString:OFF -Xep:NullAway:ERROR -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true</arg>
              </compilerArgs>
              <annotationProcessorPaths>
                <path>
                  <groupId>com.google.errorprone</groupId>
                  <artifactId>error_prone_core</artifactId>
                  <version>${errorprone.version}</version>
                </path>
                <path>
                  <groupId>com.uber.nullaway</groupId>
                  <artifactId>nullaway</artifactId>
                  <version>${nullaway.version}</version>
                </path>
              </annotationProcessorPaths>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- Records the coverage that .ci/coverage reports. Off by default, because it slows down simulations. -->
      <id>coverage</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.jacoco</groupId>
            <artifactId>jacoco-maven-plugin</artifactId>
            <version>${jacoco.version}</version>
            <executions>
              <execution>
                <id>agent</id>
                <goals>
                  <goal>prepare-agent</goal>
                </goals>
                <configuration>
                  <includes>
                    <include>io.millrace.*</include>
                  </includes>
                  <excludes>
                    <exclude>io.millrace.protocol.v1.*</exclude>
                    <exclude>io.millrace.coordinator.format.*</exclude>
                    <exclude>io.millrace.shaded.*</exclude>
                  </excludes>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- For .ci/release. -->
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-source-plugin</artifactId>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
