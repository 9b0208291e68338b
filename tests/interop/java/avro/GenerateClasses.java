// Generates Java classes from .avsc files, into one folder for each of Avro's string types. Later files may use earlier ones.
import java.io.File;
import org.apache.avro.Schema;
import org.apache.avro.compiler.specific.SpecificCompiler;
import org.apache.avro.generic.GenericData.StringType;

public class GenerateClasses {
  public static void main(String[] files) throws Exception {
    var parser = new Schema.Parser();
    for (var file : files) {
      var schema = parser.parse(new File(file));
      for (var strings : StringType.values()) {
        var compiler = new SpecificCompiler(schema);
        compiler.setStringType(strings);
        compiler.setOutputCharacterEncoding("UTF-8");
        compiler.compileToDestination(null, new File(strings.name()));
      }
    }
  }
}
