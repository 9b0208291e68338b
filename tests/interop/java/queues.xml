<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Kafka's client and tools, of the version that -Dkafka names, for scripts/interop queues. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>pessoa</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
    <relativePath>parent.xml</relativePath>
  </parent>
  <artifactId>interop-queues</artifactId>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-tools</artifactId>
      <version>${kafka}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
    </dependency>
  </dependencies>
</project>
