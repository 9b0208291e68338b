import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A group member that prints records as "PARTITION OFFSET VALUE", and each call of its rebalance listener on stderr. It closes its
 * consumer when stdin has input.
 *
 * <p>usage: StaticMember TOPIC SETTING=VALUE...
 */
public final class StaticMember implements ConsumerRebalanceListener {
  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    report("assigned", partitions);
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    report("revoked", partitions);
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    report("lost", partitions);
  }

  private static void report(String event, Collection<TopicPartition> partitions) {
    System.err.println("listener: " + event + " " + partitions.stream().map(TopicPartition::partition).sorted().toList());
  }

  public static void main(String[] arguments) throws java.io.IOException {
    Properties settings = new Properties();
    for (String setting : List.of(arguments).subList(1, arguments.length)) {
      String[] nameAndValue = setting.split("=", 2);
      settings.put(nameAndValue[0], nameAndValue[1]);
    }
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(arguments[0]), new StaticMember());
      while (System.in.available() == 0) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          System.out.println(record.partition() + " " + record.offset() + " " + record.value());
        }
      }
    }
  }
}
