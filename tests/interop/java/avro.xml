<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Avro, of the version that -Dkafka names, for scripts/interop avro and generators. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>pessoa</groupId>
  <artifactId>interop-avro</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.avro</groupId>
      <artifactId>avro-compiler</artifactId>
      <version>${kafka}</version>
    </dependency>
  </dependencies>
</project>
