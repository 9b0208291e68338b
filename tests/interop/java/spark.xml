<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Iceberg for Spark, of the version that -Dkafka names, for scripts/interop lake. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>pessoa</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
    <relativePath>parent.xml</relativePath>
  </parent>
  <artifactId>interop-spark</artifactId>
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
