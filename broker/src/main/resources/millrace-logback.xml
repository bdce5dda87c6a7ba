<!-- The broker logs state changes, not individual messages. The setting millrace.log-file adds a file appender. -->
<configuration>
  <!-- Suppresses logback's own status messages at startup. -->
  <statusListener class="ch.qos.logback.core.status.NopStatusListener"/>
  <!-- A placeholder until the broker id has been read from the settings. -->
  <property scope="context" name="broker" value="?"/>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level [broker %property{broker}] %logger{0} %msg%replace( trace_id=%X{trace_id}){' trace_id=$', ''}%n</pattern>
    </encoder>
  </appender>
  <root level="INFO">
    <appender-ref ref="CONSOLE"/>
  </root>
  <!-- Drops Akka's messages about unreachable and reachable nodes. Millrace logs these changes itself. -->
  <turboFilter class="ch.qos.logback.classic.turbo.MarkerFilter">
    <Marker>akkaUnreachable</Marker>
    <OnMatch>DENY</OnMatch>
  </turboFilter>
  <turboFilter class="ch.qos.logback.classic.turbo.MarkerFilter">
    <Marker>akkaReachable</Marker>
    <OnMatch>DENY</OnMatch>
  </turboFilter>
  <!-- The audit log, unless millrace.security.audit-file is set. It does not follow the level of the root logger. -->
  <logger name="millrace.audit" level="INFO"/>
  <!-- Millrace itself logs the Akka events that matter to an operator. -->
  <logger name="akka" level="WARN"/>
  <!-- These warn twice a second about each failed connection to a broker that is down. Millrace logs that once. -->
  <logger name="akka.stream.Materializer" level="ERROR"/>
  <logger name="akka.remote.artery" level="ERROR"/>
  <!-- Warns about each message dropped for a broker that is down. Raft retransmits what is needed. -->
  <logger name="akka.cluster.sharding" level="ERROR"/>
  <!-- When brokers stop together, the last one warns of a timeout because no peer remains to confirm its exit. -->
  <logger name="akka.actor.CoordinatedShutdown" level="ERROR"/>
  <!-- Logs accept errors in a tight loop when file descriptors run out. FILE_DESCRIPTORS_LOW reports that once. -->
  <logger name="akka.io.TcpListener" level="OFF"/>
  <!-- Warns at every start that the journal is local. Each broker has its own journal by design. -->
  <logger name="akka.persistence" level="ERROR"/>
  <!-- Akka warns that GossipFilter replaces one of its serializers. -->
  <logger name="akka.serialization" level="ERROR"/>
  <!-- The S3 client logs credentials and records. LogLevels refuses to change these levels. -->
  <logger name="software.amazon" level="OFF"/>
  <logger name="org.apache.hc" level="OFF"/>
  <!-- These report mistakes in the schemas of clients. -->
  <logger name="org.apache.avro" level="OFF"/>
  <logger name="com.networknt" level="OFF"/>
</configuration>
