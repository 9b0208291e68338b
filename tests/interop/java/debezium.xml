<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Kafka Connect with Debezium's connector for MariaDB, of the version that -Dkafka names, for scripts/interop debezium. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>pessoa</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
    <relativePath>parent.xml</relativePath>
  </parent>
  <artifactId>interop-debezium</artifactId>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>connect-runtime</artifactId>
      <version>4.4.0</version>
    </dependency>
    <dependency>
      <groupId>io.debezium</groupId>
      <artifactId>debezium-connector-mariadb</artifactId>
      <version>${kafka}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
    </dependency>
  </dependencies>
</project>
