<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The parent of every POM here and in bench/. `mvn -f POM -DoutputDirectory=FOLDER` checks the tools and copies the jars. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>pessoa</groupId>
  <artifactId>parent</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <includeScope>runtime</includeScope>
  </properties>
  <!-- slf4j-simple logs to stderr without a configuration file. It needs the API of its own version, whichever a library asks for. -->
  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-bom</artifactId>
        <version>2.0.20</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>
  <build>
    <defaultGoal>enforcer:enforce dependency:copy-dependencies</defaultGoal>
    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.8.0</version>
        <configuration>
          <rules>
            <requireJavaVersion>
              <version>25</version>
            </requireJavaVersion>
            <requireMavenVersion>
              <version>3.10</version>
            </requireMavenVersion>
          </rules>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
