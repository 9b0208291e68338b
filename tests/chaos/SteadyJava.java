// Kafka's Java client as a client of steady_clients.py. usage: java SteadyJava.java BOOTSTRAP TOPIC PARTITION GROUP
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class SteadyJava {
  static void consume(String bootstrap, String topic, String group) {
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group,
        "auto.offset.reset", "earliest", "auto.commit.interval.ms", "100");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) consumer.poll(Duration.ofSeconds(1));
  }

  public static void main(String[] arguments) throws InterruptedException {
    String bootstrap = arguments[0], topic = arguments[1];
    int partition = Integer.parseInt(arguments[2]);
    new Thread(() -> consume(bootstrap, topic, arguments[3])).start();
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    for (long number = 0; ; ++number) {
      String value = Long.toString(number);
      producer.send(new ProducerRecord<>(topic, partition, null, value), (stored, error) -> {
        if (error == null) System.out.println(stored.partition() + " " + stored.offset() + " " + value);
        else System.err.println("not delivered: " + error);
      });
      Thread.sleep(20);
    }
  }
}
