<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Kafka's broker and tools, for bench/compare. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>pessoa</groupId>
  <artifactId>beside-kafka</artifactId>
  <version>1</version>
  <properties>
    <kafka>4.4.0</kafka>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>${kafka}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-tools</artifactId>
      <version>${kafka}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.logging.log4j</groupId>
      <artifactId>log4j-slf4j-impl</artifactId>
      <version>2.25.5</version>
    </dependency>
  </dependencies>
</project>
