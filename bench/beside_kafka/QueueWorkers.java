import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Clients of queues.py, with default settings. Arguments: BOOTSTRAP TOPIC, then fill RECORDS, hold QUEUE, or rate QUEUE WORKERS RECORDS SECONDS. */
public final class QueueWorkers {
  private static final long WARM_UP_NANOS = 3_000_000_000L;

  public static void main(String[] arguments) throws Exception {
    String bootstrap = arguments[0], topic = arguments[1];
    if (arguments[2].equals("fill")) {
      fill(bootstrap, topic, Long.parseLong(arguments[3]));
      return;
    }
    String queue = arguments[3];
    beginAtStart(bootstrap, queue);
    if (arguments[2].equals("hold")) {
      hold(worker(bootstrap, topic, queue));
    } else {
      rate(bootstrap, topic, queue, Integer.parseInt(arguments[4]), Long.parseLong(arguments[5]), Long.parseLong(arguments[6]));
    }
  }

  private static void fill(String bootstrap, String topic, long records) {
    try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap), new ByteArraySerializer(), new ByteArraySerializer())) {
      for (long i = 0; i < records; i++) producer.send(new ProducerRecord<>(topic, new byte[100]));
    }
  }

  private static void beginAtStart(String bootstrap, String queue) throws Exception {
    var change = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
    try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, queue), List.of(change))).all().get();
    }
  }

  private static KafkaShareConsumer<byte[], byte[]> worker(String bootstrap, String topic, String queue) {
    var worker = new KafkaShareConsumer<>(
        Map.<String, Object>of("bootstrap.servers", bootstrap, "group.id", queue), new ByteArrayDeserializer(), new ByteArrayDeserializer());
    worker.subscribe(List.of(topic));
    return worker;
  }

  /** Prints each value, and never finishes the job "hold". */
  private static void hold(KafkaShareConsumer<byte[], byte[]> worker) throws InterruptedException {
    while (true) {
      for (var job : worker.poll(Duration.ofMillis(100))) {
        String value = new String(job.value());
        System.out.println(value);
        if (value.equals("hold")) Thread.sleep(Long.MAX_VALUE);
      }
    }
  }

  /** Prints the confirmed acceptances a second, after a warm-up and before the topic runs out. */
  private static void rate(String bootstrap, String topic, String queue, int workers, long records, long seconds) throws InterruptedException {
    var accepted = new AtomicLong();
    for (int i = 0; i < workers; i++) {
      new Thread(() -> {
        var worker = worker(bootstrap, topic, queue);
        worker.setAcknowledgementCommitCallback((offsets, error) -> {
          if (error == null) offsets.values().forEach(set -> accepted.addAndGet(set.size()));
        });
        while (true) worker.poll(Duration.ofMillis(100));
      }).start();
    }
    while (accepted.get() == 0) Thread.sleep(1);
    long first = System.nanoTime();
    while (accepted.get() < records / 3 && System.nanoTime() - first < WARM_UP_NANOS) Thread.sleep(1);
    long began = System.nanoTime(), before = accepted.get();
    while (accepted.get() < records * 0.97 && System.nanoTime() - began < seconds * 1_000_000_000L) Thread.sleep(5);
    System.out.printf(Locale.ROOT, "%.0f%n", (accepted.get() - before) * 1e9 / (System.nanoTime() - began));
    Runtime.getRuntime().halt(0);
  }
}
