<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Avro, of the version that -Dkafka names, for scripts/interop avro and generators. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>pessoa</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
    <relativePath>parent.xml</relativePath>
  </parent>
  <artifactId>interop-avro</artifactId>
  <dependencies>
    <dependency>
      <groupId>org.apache.avro</groupId>
      <artifactId>avro-compiler</artifactId>
      <version>${kafka}</version>
    </dependency>
  </dependencies>
</project>
