<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Iceberg for Spark, of the version that -Dkafka names, for scripts/interop lake. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>pessoa</groupId>
  <artifactId>interop-spark</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.iceberg</groupId>
      <artifactId>iceberg-spark-runtime-4.1_2.13</artifactId>
      <version>${kafka}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.iceberg</groupId>
      <artifactId>iceberg-aws-bundle</artifactId>
      <version>${kafka}</version>
    </dependency>
  </dependencies>
</project>
