<configuration>
  <appender name="STDOUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{36} [%thread] %msg%n</pattern>
    </encoder>
  </appender>
  <!-- The simulations replay the redo log, and make it fail, thousands of times. -->
  <logger name="io.millrace.raft.log.redo" level="ERROR"/>
  <root level="INFO">
    <appender-ref ref="STDOUT"/>
  </root>
</configuration>
