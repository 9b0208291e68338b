import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Sends a job for each delay, and prints its value, "job-DUE_MS-NUMBER". Every other header is in RFC 3339.
 *
 * <p>usage: TimedJobs BOOTSTRAP TOPIC DELAY_MS...
 */
public final class TimedJobs {
  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "linger.ms", "0");
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (int number = 2; number < arguments.length; number++) {
        long due = System.currentTimeMillis() + Long.parseLong(arguments[number]);
        String value = "job-" + due + "-" + number;
        String header = number % 2 == 0 ? Long.toString(due) : Instant.ofEpochMilli(due).toString();
        var job = new ProducerRecord<>(arguments[1], value, value);
        job.headers().add("pessoa-due", header.getBytes(StandardCharsets.UTF_8));
        producer.send(job).get();
        System.out.println(value);
      }
    }
  }
}
