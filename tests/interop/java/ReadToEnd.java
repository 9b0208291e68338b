import java.io.BufferedOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Prints the committed records of a topic as "PARTITION OFFSET VALUE". With pairs of a partition and a time, it prints the offset that
 * each search finds instead.
 *
 * <p>usage: ReadToEnd BOOTSTRAP TOPIC [PARTITION:TIME...]
 */
public final class ReadToEnd {
  public static void main(String[] arguments) {
    Properties settings = new Properties();
    settings.putAll(Map.of("bootstrap.servers", arguments[0], "isolation.level", "read_committed", "auto.offset.reset", "none"));
    String topic = arguments[1];
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        var out = new PrintStream(new BufferedOutputStream(System.out, 1 << 16))) {
      for (String search : List.of(arguments).subList(2, arguments.length)) {
        var partition = new TopicPartition(topic, Integer.parseInt(search.split(":")[0]));
        out.println(consumer.offsetsForTimes(Map.of(partition, Long.parseLong(search.split(":")[1]))).get(partition).offset());
      }
      if (arguments.length > 2) {
        return;
      }
      var partitions = consumer.partitionsFor(topic).stream().map(each -> new TopicPartition(topic, each.partition())).toList();
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      var ends = consumer.endOffsets(partitions);
      while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          out.println(record.partition() + " " + record.offset() + " " + record.value());
        }
      }
    }
  }
}
