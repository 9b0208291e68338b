import java.util.Arrays;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;

/** Runs Flink SQL in this process, until the job fails or standard input ends. Arguments: SETTING=VALUE... -- STATEMENT... */
public final class SqlJob {
  public static void main(String[] arguments) throws Exception {
    Thread.ofPlatform().daemon().start(SqlJob::haltAtEndOfInput);
    int separator = Arrays.asList(arguments).indexOf("--");
    Configuration settings = new Configuration();
    for (String setting : Arrays.copyOf(arguments, separator)) {
      String[] parts = setting.split("=", 2);
      settings.setString(parts[0], parts[1]);
    }
    TableEnvironment flink = TableEnvironment.create(settings);
    try {
      for (String statement : Arrays.copyOfRange(arguments, separator + 1, arguments.length)) flink.executeSql(statement).await();
    } catch (Exception failure) {
      failure.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static void haltAtEndOfInput() {
    IO.readln();
    Runtime.getRuntime().halt(0);
  }
}
