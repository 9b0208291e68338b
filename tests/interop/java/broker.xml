<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Kafka's broker alone, of the version that -Dkafka names: the source of scripts/interop mirror and mirror_maker. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>pessoa</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
    <relativePath>parent.xml</relativePath>
  </parent>
  <artifactId>interop-broker</artifactId>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>${kafka}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
    </dependency>
  </dependencies>
</project>
