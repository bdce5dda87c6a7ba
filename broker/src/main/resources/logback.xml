<!-- The broker's log: one line a change of state, none a message. `millrace.log-file` adds a file. -->
<configuration>
  <!-- logback's own start-up report only if something is wrong with this file. -->
  <statusListener class="ch.qos.logback.core.status.NopStatusListener"/>
  <!-- Until the settings are read. -->
  <property scope="context" name="broker" value="?"/>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level [broker %property{broker}] %logger{0} %msg%n</pattern>
    </encoder>
  </appender>
  <root level="INFO">
    <appender-ref ref="CONSOLE"/>
  </root>
  <!-- "Marking node(s) as UNREACHABLE", and reachable again: BrokerReachability says so in our words. -->
  <turboFilter class="ch.qos.logback.classic.turbo.MarkerFilter">
    <Marker>akkaUnreachable</Marker>
    <OnMatch>DENY</OnMatch>
  </turboFilter>
  <turboFilter class="ch.qos.logback.classic.turbo.MarkerFilter">
    <Marker>akkaReachable</Marker>
    <OnMatch>DENY</OnMatch>
  </turboFilter>
  <!-- Millrace says in its own words what an operator needs to know of these. -->
  <logger name="akka" level="WARN"/>
  <!-- Each lost connection to a broker that is down, twice a second; BrokerReachability says it once. -->
  <logger name="akka.stream.Materializer" level="ERROR"/>
  <logger name="akka.remote.artery" level="ERROR"/>
  <!-- Each message to a replica on a broker that is down, once its buffer has filled: Raft sends again what matters. -->
  <logger name="akka.cluster.sharding" level="ERROR"/>
  <!-- Brokers that stop together: the last one cannot be told that its leaving was seen, and waits for that in vain. -->
  <logger name="akka.actor.CoordinatedShutdown" level="ERROR"/>
  <!-- Logs accept errors in a tight loop when file descriptors run out. FILE_DESCRIPTORS_LOW reports that once. -->
  <logger name="akka.io.TcpListener" level="OFF"/>
  <!-- Warns of every start that LevelDB is a local journal: here each broker's is its own, by design. -->
  <logger name="akka.persistence" level="ERROR"/>
</configuration>
