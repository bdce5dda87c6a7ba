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
  <artifactId>millrace-embedded-broker</artifactId>
  <name>Millrace embedded broker</name>
  <description>The broker and its libraries as nested jars, which the testkit runs in their own class loader.</description>

  <dependencies>
    <!-- Optional, so that the broker's libraries do not reach the application's class path. -->
    <dependency>
      <groupId>io.millrace</groupId>
      <artifactId>millrace-broker</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>nest-jars</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <property name="lib" value="${project.build.outputDirectory}/io/millrace/embedded/lib"/>
                <sync todir="${lib}">
                  <mappedresources>
                    <restrict>
                      <path refid="maven.runtime.classpath"/>
                      <name name="*.jar"/>
                    </restrict>
                    <flattenmapper/>
                  </mappedresources>
                </sync>
                <!-- Only the nested copy declares the service, which must not configure the application's Logback. -->
                <jar destfile="${lib}/millrace-embedded-runtime.jar" modificationtime="1767225600000"
                     basedir="${project.build.outputDirectory}" includes="io/millrace/embedded/runtime/**">
                  <service type="ch.qos.logback.classic.spi.Configurator"
                           provider="io.millrace.embedded.runtime.ForwardingLogConfigurator"/>
                </jar>
                <pathconvert property="jars" pathsep="${line.separator}">
                  <sort>
                    <fileset dir="${lib}"/>
                  </sort>
                  <flattenmapper/>
                </pathconvert>
                <echo file="${lib}/index.txt" message="${jars}"/>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive>
            <!-- The nested jars are already compressed. -->
            <compress>false</compress>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
