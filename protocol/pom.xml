<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.millrace</groupId>
    <artifactId>millrace</artifactId>
    <version>4.0.0</version>
  </parent>
  <artifactId>millrace-protocol</artifactId>
  <name>Millrace protocol</name>
  <description>The public gRPC API: the .proto files, and the classes that are generated from them.</description>

  <properties>
    <!-- protoc reads descriptor.proto from the runtime, so their versions are equal here. -->
    <protobuf.version>${protoc.version}</protobuf.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.millrace</groupId>
      <artifactId>millrace-protocol-core</artifactId>
    </dependency>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-stub</artifactId>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-protobuf</artifactId>
    </dependency>
    <!-- Optional, because the Java client must not inherit Akka. The broker and millrace-akka-grpc add it. -->
    <dependency>
      <groupId>com.lightbend.akka.grpc</groupId>
      <artifactId>akka-grpc-runtime_${scala.binary.version}</artifactId>
      <optional>true</optional>
    </dependency>
  </dependencies>

  <build>
    <extensions>
      <!-- Names the platform in os.detected.classifier, for protoc and its plugin. -->
      <extension>
        <groupId>kr.motd.maven</groupId>
        <artifactId>os-maven-plugin</artifactId>
        <version>1.7.1</version>
      </extension>
    </extensions>
    <plugins>
      <!--
        http.proto imports descriptor.proto. Akka's plugin has no import path, and its own copy (includeStdTypes) is too
        old for optional fields. It therefore compiles a directory with the current copy, whose class we discard.
      -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>select-protos</id>
            <phase>initialize</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target xmlns:unless="ant:unless">
                <!-- The plugin below would regenerate everything, so it gets the files only after a change. -->
                <delete dir="${project.build.directory}/proto" quiet="true"/>
                <mkdir dir="${project.build.directory}/proto"/>
                <available property="described" file="${project.build.outputDirectory}/META-INF/millrace"/>
                <delete unless:set="described" file="${project.build.directory}/generated.stamp" quiet="true"/>
                <uptodate property="generated" targetfile="${project.build.directory}/generated.stamp">
                  <srcresources>
                    <fileset dir="${project.basedir}" includes="pom.xml src/main/proto/**"/>
                    <dirset dir="${project.basedir}/src/main/proto"/>
                    <file file="${project.basedir}/../pom.xml"/>
                  </srcresources>
                </uptodate>
                <sequential unless:set="generated">
                  <delete dir="${project.build.directory}/generated-sources" quiet="true"/>
                  <copy todir="${project.build.directory}/proto">
                    <fileset dir="${project.basedir}/src/main/proto"/>
                  </copy>
                  <unzip src="${com.google.protobuf:protobuf-java:jar}" dest="${project.build.directory}/proto">
                    <patternset includes="google/protobuf/descriptor.proto"/>
                  </unzip>
                  <!--
                    Akka's plugin downloads protoc through protoc-jar, without Maven's credentials. To prevent that,
                    copy this plugin's dependency protoc (an .exe on every system) into protoc-jar's cache. Also write
                    a new, empty maven-metadata.xml, or protoc-jar downloads that file. The copies may fail if another
                    user of the machine has already filled the cache.
                  -->
                  <property name="cache" value="${java.io.tmpdir}/protocjar.webcache/com/google/protobuf/protoc"/>
                  <copy todir="${cache}/${protobuf.version}" flatten="true" failonerror="false">
                    <restrict>
                      <path refid="maven.plugin.classpath"/>
                      <name name="*.exe"/>
                    </restrict>
                  </copy>
                  <copy tofile="${cache}/maven-metadata.xml" overwrite="true" failonerror="false">
                    <string value="&lt;metadata/&gt;"/>
                  </copy>
                </sequential>
              </target>
            </configuration>
          </execution>
          <execution>
            <id>discard-unused-classes</id>
            <phase>process-sources</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <delete dir="${project.build.directory}/generated-sources/akka-grpc-java/com"/>
                <!-- The broker serves only the power APIs. -->
                <delete>
                  <fileset dir="${project.build.directory}/generated-sources" includes="**/*ServiceHandlerFactory.java"/>
                </delete>
                <!-- See AkkaNameResolution. -->
                <replace dir="${project.build.directory}/generated-sources" includes="**/*ServiceClient.java"
                         token=".apply(settings, sys)"
                         value=".apply(io.millrace.protocol.grpc.AkkaNameResolution.repair(settings, sys), sys)"/>
                <touch file="${project.build.directory}/generated.stamp"/>
              </target>
            </configuration>
          </execution>
        </executions>
        <dependencies>
          <!-- Not a library: select-protos copies this program. -->
          <dependency>
            <groupId>com.google.protobuf</groupId>
            <artifactId>protoc</artifactId>
            <version>${protobuf.version}</version>
            <type>exe</type>
            <classifier>${os.detected.classifier}</classifier>
          </dependency>
        </dependencies>
      </plugin>
      <!--
        The messages, and the Akka gRPC server and client of each service. The plugin is not marked as thread-safe, but
        it runs only here. .mvn/jvm.config therefore turns off Maven's warning, which PlexusContainer logs.
      -->
      <plugin>
        <groupId>com.lightbend.akka.grpc</groupId>
        <artifactId>akka-grpc-maven-plugin</artifactId>
        <version>2.3.2</version>
        <configuration>
          <language>Java</language>
          <generateClient>true</generateClient>
          <generateServer>true</generateServer>
          <generatorSettings>
            <serverPowerApis>true</serverPowerApis>
          </generatorSettings>
          <protocVersion>-v${protobuf.version}</protocVersion>
          <protoPaths>
            <protoPath>${project.build.directory}/proto</protoPath>
          </protoPaths>
        </configuration>
        <executions>
          <execution>
            <id>messages-and-akka-grpc</id>
            <goals>
              <goal>generate</goal>
            </goals>
          </execution>
        </executions>
        <dependencies>
          <!-- The plugin 2.3.4 is not on Central; its code generator is. -->
          <dependency>
            <groupId>com.lightbend.akka.grpc</groupId>
            <artifactId>akka-grpc-codegen_2.12</artifactId>
            <version>${akka.grpc.version}</version>
          </dependency>
        </dependencies>
      </plugin>
      <!-- Only compile-custom: the grpc-java stubs. The messages come from the plugin above, once. -->
      <plugin>
        <groupId>org.xolstice.maven.plugins</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <version>0.6.1</version>
        <configuration>
          <protocArtifact>com.google.protobuf:protoc:${protobuf.version}:exe:${os.detected.classifier}</protocArtifact>
          <checkStaleness>true</checkStaleness>
          <!-- Windows limits the length of a command line. -->
          <useArgumentFile>true</useArgumentFile>
          <pluginId>grpc-java</pluginId>
          <pluginArtifact>io.grpc:protoc-gen-grpc-java:${grpc.version}:exe:${os.detected.classifier}</pluginArtifact>
          <!-- The generated classes lack the comments, which the OpenAPI document needs. -->
          <writeDescriptorSet>true</writeDescriptorSet>
          <includeSourceInfoInDescriptorSet>true</includeSourceInfoInDescriptorSet>
          <descriptorSetOutputDirectory>${project.build.outputDirectory}/META-INF/millrace</descriptorSetOutputDirectory>
          <descriptorSetFileName>descriptors.binpb</descriptorSetFileName>
        </configuration>
        <executions>
          <execution>
            <id>grpc-java-stubs</id>
            <goals>
              <goal>compile-custom</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- Error Prone needs javac, so this compiles the handwritten classes again. See the profile generated-code. -->
      <id>lint</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <executions>
              <execution>
                <id>handwritten-classes</id>
                <goals>
                  <goal>compile</goal>
                </goals>
                <configuration>
                  <compileSourceRoots>
                    <root>${project.build.sourceDirectory}</root>
                  </compileSourceRoots>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
