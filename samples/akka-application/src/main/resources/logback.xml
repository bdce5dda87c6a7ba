<configuration>
  <appender name="APPLICATION" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{30} %msg%n</pattern>
    </encoder>
  </appender>
  <logger name="com.example" level="INFO"/>
  <root level="WARN">
    <appender-ref ref="APPLICATION"/>
  </root>
</configuration>
