<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.millrace</groupId>
    <artifactId>millrace</artifactId>
    <version>4.0.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>millrace-kafka-messages</artifactId>
  <name>Millrace Kafka messages</name>
  <description>
    The protocol classes of kafka-clients, relocated to io.millrace.shaded.kafka. They are not a stable API, and an
    application that embeds a broker may use another version of them.
  </description>

  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-clients</artifactId>
      <scope>compile</scope>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
  </dependencies>

  <!-- The relocated classes are unpacked into target/classes, so that "mvn compile" and "mvn test" find them too. -->
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <id>relocate</id>
            <phase>generate-resources</phase>
            <goals>
              <goal>shade</goal>
            </goals>
            <configuration>
              <skip>${relocated}</skip>
              <outputFile>${project.build.directory}/relocated.zip</outputFile>
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <artifactSet>
                <includes>
                  <include>org.apache.kafka:kafka-clients</include>
                </includes>
                <excludes>
                  <exclude>io.millrace:*</exclude>
                </excludes>
              </artifactSet>
              <filters>
                <filter>
                  <artifact>*:*</artifact>
                  <includes>
                    <include>org/apache/kafka/common/**</include>
                    <include>org/apache/kafka/clients/**</include>
                    <include>org/apache/kafka/server/**</include>
                    <include>LICENSE*</include>
                    <include>NOTICE*</include>
                  </includes>
                  <!-- Replaced in src/main/java, because colliding keys make them extremely slow. -->
                  <excludes>
                    <exclude>org/apache/kafka/common/utils/internals/ImplicitLinkedHash*</exclude>
                  </excludes>
                </filter>
              </filters>
              <relocations>
                <relocation>
                  <pattern>org.apache.kafka</pattern>
                  <shadedPattern>io.millrace.shaded.kafka</shadedPattern>
                </relocation>
              </relocations>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>check-relocated</id>
            <phase>initialize</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <!-- .mvn/jvm.config turns off the warning that this prints for each of Maven's own properties. -->
              <exportAntProperties>true</exportAntProperties>
              <target>
                <condition property="relocated" else="false">
                  <uptodate targetfile="${project.build.directory}/relocated.stamp">
                    <srcfiles dir="${project.basedir}/../.." includes="pom.xml broker/kafka-messages/pom.xml"/>
                  </uptodate>
                </condition>
              </target>
            </configuration>
          </execution>
          <execution>
            <id>unpack</id>
            <phase>process-resources</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <skip>${relocated}</skip>
              <target>
                <unzip src="${project.build.directory}/relocated.zip" dest="${project.build.outputDirectory}"/>
                <touch file="${project.build.directory}/relocated.stamp"/>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
