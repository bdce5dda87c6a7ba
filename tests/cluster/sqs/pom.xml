<?xml version="1.0" encoding="UTF-8"?>
<!--
  ElasticMQ and Spring Cloud AWS. Each has a profile, so that it gets the libraries that it was released with. This
  project is not part of the build. bin/lib/sqs.sh copies the jars of a profile.
-->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.millrace</groupId>
  <artifactId>millrace-sqs-tools</artifactId>
  <version>4.0.0</version>
  <packaging>pom</packaging>

  <profiles>
    <profile>
      <id>elasticmq</id>
      <dependencies>
        <dependency>
          <groupId>org.elasticmq</groupId>
          <artifactId>elasticmq-rest-sqs_2.13</artifactId>
          <version>1.7.1</version>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>spring</id>
      <dependencies>
        <dependency>
          <groupId>io.awspring.cloud</groupId>
          <artifactId>spring-cloud-aws-starter-sqs</artifactId>
          <version>4.1.0</version>
        </dependency>
        <dependency>
          <groupId>org.springframework.boot</groupId>
          <artifactId>spring-boot-starter-jackson</artifactId>
          <version>4.0.7</version>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
