// Prints the name and the password in each file of properties, in hexadecimal. It reads them with the classes that Kafka's client uses.
import java.io.FileInputStream;
import java.io.IOException;
import java.io.StreamTokenizer;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.Properties;

public class ReadJaasLogin {
  public static void main(String[] paths) throws IOException {
    for (String path : paths) {
      Properties settings = new Properties();
      try (FileInputStream file = new FileInputStream(path)) {
        settings.load(file);
      }
      StreamTokenizer tokens = new StreamTokenizer(new StringReader(settings.getProperty("sasl.jaas.config")));
      tokens.slashSlashComments(true);
      tokens.slashStarComments(true);
      while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
        if (tokens.ttype != '"') continue;
        for (byte each : tokens.sval.getBytes(StandardCharsets.UTF_8)) System.out.printf("%02x", each);
        System.out.print(' ');
      }
      System.out.println();
    }
  }
}
