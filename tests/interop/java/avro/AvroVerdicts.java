import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads lines with a reader's schema, a tab and a writer's schema, and prints a verdict for each. */
public class AvroVerdicts {
    static String verdict(String readerText, String writerText) {
        Schema reader, writer;
        try {
            reader = new Schema.Parser().parse(readerText);
            writer = new Schema.Parser().parse(writerText);
        } catch (RuntimeException e) {
            return "invalid " + String.valueOf(e.getMessage()).replace('\n', ' ');
        }
        try {
            var type = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType();
            return type == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE ? "compatible" : "incompatible";
        } catch (AvroRuntimeException e) {
            return "incompatible"; // a field's name and aliases match several of the writer's fields
        }
    }

    public static void main(String[] arguments) {
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines()
            .map(line -> line.split("\t"))
            .forEach(pair -> System.out.println(verdict(pair[0], pair[1])));
    }
}
