import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A worker of a queue. queues_test.py describes its output, and how it treats each value. It closes its consumer when stdin has input.
 *
 * <p>usage: QueueWorker TOPIC SETTING=VALUE...
 */
public final class QueueWorker {
  // A renewed record comes from poll() again, as the same delivery.
  private static final Map<String, Long> startTimes = new HashMap<>();

  private static AcknowledgeType work(ConsumerRecord<String, String> record) throws InterruptedException {
    int count = record.deliveryCount().orElseThrow();
    String delivery = record.partition() + " " + record.offset() + " " + count + " " + record.value();
    if (startTimes.putIfAbsent(delivery, System.nanoTime()) == null) {
      System.out.println(delivery);
    }
    String[] words = record.value().split("-");
    if (words[0].equals("hang") && count == 1) {
      Thread.sleep(Long.MAX_VALUE);
    }
    if (words[0].equals("slow") && System.nanoTime() - startTimes.get(delivery) < Duration.ofSeconds(Long.parseLong(words[1])).toNanos()) {
      Thread.sleep(200);
      return AcknowledgeType.valueOf("RENEW"); // by name, because 4.1 lacks it
    }
    return switch (words[0]) {
      case "throw" -> throw new IllegalArgumentException(record.value());
      case "reject" -> AcknowledgeType.REJECT;
      case "fail" -> count <= Integer.parseInt(words[1]) ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
      default -> AcknowledgeType.ACCEPT;
    };
  }

  public static void main(String[] arguments) throws IOException, InterruptedException {
    Properties settings = new Properties();
    for (String setting : List.of(arguments).subList(1, arguments.length)) {
      String[] nameAndValue = setting.split("=", 2);
      settings.put(nameAndValue[0], nameAndValue[1]);
    }
    boolean explicit = "explicit".equals(settings.get("share.acknowledgement.mode"));
    try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.setAcknowledgementCommitCallback((offsets, error) -> {
        if (error != null) {
          System.err.println("not acknowledged: " + offsets + " " + error);
        }
      });
      consumer.subscribe(List.of(arguments[0]));
      while (System.in.available() == 0) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          AcknowledgeType outcome = work(record);
          if (explicit) {
            consumer.acknowledge(record, outcome);
          }
        }
        if (explicit) {
          consumer.commitSync();
        }
      }
      consumer.commitSync(); // close() would release the records of the last poll()
    }
  }
}
