import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Commits transactions back to back, each with a record of 200 bytes in two of four partitions. Reads "BOOTSTRAP TOPIC PRODUCERS SECONDS"
 * from each line of its input, and prints transactions per second and the p50 and p99 of commitTransaction() in ms.
 */
public final class Transactions {
  private static final long WARM_UP_NANOS = 2_000_000_000L;

  public static void main(String[] arguments) throws Exception {
    for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
      String[] words = lines.nextLine().split(" ");
      int producers = Integer.parseInt(words[2]);
      long nanos = Long.parseLong(words[3]) * 1_000_000_000L;
      long from = System.nanoTime() + WARM_UP_NANOS;
      List<Callable<List<Long>>> tasks = new ArrayList<>();
      for (int i = 0; i < producers; i++) {
        int number = i;
        tasks.add(() -> commit(words[0], words[1], number, from, from + nanos));
      }
      ExecutorService threads = Executors.newFixedThreadPool(producers);
      List<Long> waits = new ArrayList<>();
      for (Future<List<Long>> done : threads.invokeAll(tasks)) waits.addAll(done.get());
      threads.shutdown();
      Collections.sort(waits);
      System.out.println(waits.size() * 1e9 / nanos + " " + waits.get(waits.size() / 2) / 1e6 + " " + waits.get(waits.size() * 99 / 100) / 1e6);
    }
  }

  private static List<Long> commit(String bootstrap, String topic, int number, long from, long until) {
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "transactional.id", "bench-" + number);
    List<Long> waits = new ArrayList<>();
    try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
      producer.initTransactions();
      for (long now = System.nanoTime(); now < until; ) {
        producer.beginTransaction();
        for (int i = 0; i < 2; i++) producer.send(new ProducerRecord<>(topic, (number + i) % 4, null, new byte[200]));
        long begun = System.nanoTime();
        producer.commitTransaction();
        now = System.nanoTime();
        if (now >= from && now < until) waits.add(now - begun);
      }
    }
    return waits;
  }
}
