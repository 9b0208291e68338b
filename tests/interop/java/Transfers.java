import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A worker of tests/chaos/bank_test.py, which aborts every tenth transaction. Arguments: BOOTSTRAP TRANSFERS LEDGER NAME */
public final class Transfers {
  public static void main(String[] arguments) {
    KafkaProducer<String, String> producer =
        new KafkaProducer<>(
            Map.of("bootstrap.servers", arguments[0], "transactional.id", arguments[3], "transaction.timeout.ms", 10_000),
            new StringSerializer(),
            new StringSerializer());
    producer.initTransactions();
    KafkaConsumer<String, String> consumer =
        new KafkaConsumer<>(
            Map.of("bootstrap.servers", arguments[0], "group.id", arguments[2] + "-booking", "enable.auto.commit", false,
                "auto.offset.reset", "earliest", "isolation.level", "read_committed", "session.timeout.ms", 6000,
                "heartbeat.interval.ms", 500),
            new StringDeserializer(),
            new StringDeserializer());
    consumer.subscribe(List.of(arguments[1]));
    for (int number = 1; ; number++) {
      ConsumerRecords<String, String> transfers = consumer.poll(Duration.ofSeconds(1));
      if (!transfers.isEmpty() && !book(consumer, producer, arguments[2], transfers, number % 10 == 0)) rewind(consumer);
    }
  }

  /** Whether it was committed. A producer that cannot abort ends the program. */
  private static boolean book(
      KafkaConsumer<String, String> consumer,
      KafkaProducer<String, String> producer,
      String ledger,
      ConsumerRecords<String, String> transfers,
      boolean aborts) {
    producer.beginTransaction();
    try {
      Map<TopicPartition, OffsetAndMetadata> ends = new HashMap<>();
      for (ConsumerRecord<String, String> transfer : transfers) {
        String[] words = transfer.value().split(" ");
        producer.send(new ProducerRecord<>(ledger, words[0], "-" + words[2]));
        producer.send(new ProducerRecord<>(ledger, words[1], words[2]));
        ends.put(new TopicPartition(transfer.topic(), transfer.partition()), new OffsetAndMetadata(transfer.offset() + 1));
      }
      producer.sendOffsetsToTransaction(ends, consumer.groupMetadata());
      if (!aborts) {
        producer.commitTransaction();
        return true;
      }
      producer.flush();
    } catch (KafkaException failure) {
      System.err.println(failure);
    }
    producer.abortTransaction();
    return false;
  }

  private static void rewind(KafkaConsumer<String, String> consumer) {
    consumer.committed(consumer.assignment()).forEach((at, stored) -> consumer.seek(at, stored == null ? 0 : stored.offset()));
  }
}
