// Loads for bench/compare with Kafka's Java client and its default settings. Each prints one JSON object.
//
//   steady BOOTSTRAP TOPIC RECORDS_PER_SECOND BYTES SECONDS WARM_UP_SECONDS   latency from a record's due time to its acknowledgement
//   read   BOOTSTRAP TOPIC PARTITIONS RECORDS                                 MB/s of a second pass; the first one warms the client
//   wide   BOOTSTRAP TOPIC PARTITIONS SECONDS WARM_UP_SECONDS                 latency to a consumer of all partitions, of which one is busy
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Clients {
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private final String bootstrap;
    private final String topic;

    private Clients(String bootstrap, String topic) {
        this.bootstrap = bootstrap;
        this.topic = topic;
    }

    public static void main(String[] words) {
        var clients = new Clients(words[1], words[2]);
        int[] numbers = Arrays.stream(words).skip(3).mapToInt(Integer::parseInt).toArray();
        System.out.println(switch (words[0]) {
            case "steady" -> clients.steady(numbers[0], numbers[1], numbers[2], numbers[3]);
            case "read" -> clients.read(numbers[0], numbers[1]);
            case "wide" -> clients.wide(numbers[0], numbers[1], numbers[2]);
            default -> throw new IllegalArgumentException("no such load: " + words[0]);
        });
    }

    private KafkaProducer<byte[], byte[]> producer() {
        var producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap, "linger.ms", 0),
                                           new ByteArraySerializer(), new ByteArraySerializer());
        producer.partitionsFor(topic);
        return producer;
    }

    private KafkaConsumer<byte[], byte[]> consumer(int partitions, String start) {
        var consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", start),
                                           new ByteArrayDeserializer(), new ByteArrayDeserializer());
        List<TopicPartition> all = IntStream.range(0, partitions).mapToObj(index -> new TopicPartition(topic, index)).toList();
        consumer.assign(all);
        all.forEach(consumer::position);
        return consumer;
    }

    private static ConsumerRecords<byte[], byte[]> poll(KafkaConsumer<byte[], byte[]> consumer) {
        var records = consumer.poll(PATIENCE);
        if (records.isEmpty()) throw new IllegalStateException("no record came within " + PATIENCE);
        return records;
    }

    private static String percentiles(long[] nanos, int skipped) {
        long[] sorted = Arrays.stream(nanos).skip(skipped).sorted().toArray();
        return String.format(Locale.ROOT, "{\"p50\": %.3f, \"p99\": %.3f}",
                             sorted[sorted.length / 2] / 1e6, sorted[(int) (sorted.length * 99L / 100)] / 1e6);
    }

    private String steady(int perSecond, int bytes, int seconds, int warmUpSeconds) {
        byte[] value = new byte[bytes];
        new Random(1).nextBytes(value);
        long[] latencies = new long[perSecond * (warmUpSeconds + seconds)];
        var failure = new AtomicReference<Exception>();
        try (var producer = producer()) {
            long begin = System.nanoTime();
            for (int next = 0; next < latencies.length; next++) {
                int index = next;
                long due = begin + index * 1_000_000_000L / perSecond;
                while (System.nanoTime() < due) LockSupport.parkNanos(500_000);
                producer.send(new ProducerRecord<>(topic, value), (stored, error) -> {
                    latencies[index] = System.nanoTime() - due;
                    if (error != null) failure.set(error);
                });
            }
        }
        if (failure.get() != null) throw new IllegalStateException(failure.get());
        return percentiles(latencies, perSecond * warmUpSeconds);
    }

    private String read(int partitions, int records) {
        double megabytesPerSecond = 0;
        for (int pass = 0; pass < 2; pass++) {
            long begin = System.nanoTime();
            try (var consumer = consumer(partitions, "earliest")) {
                long bytes = 0;
                for (int count = 0; count < records; ) {
                    for (var record : poll(consumer)) {
                        count++;
                        bytes += record.value().length;
                    }
                }
                megabytesPerSecond = bytes * 1e3 / (System.nanoTime() - begin);
            }
        }
        return String.format(Locale.ROOT, "{\"mb_s\": %.1f}", megabytesPerSecond);
    }

    private String wide(int partitions, int seconds, int warmUpSeconds) {
        int perSecond = 1000;
        long[] latencies = new long[perSecond * (warmUpSeconds + seconds)];
        try (var consumer = consumer(partitions, "latest"); var producer = producer()) {
            var writer = new Thread(() -> {
                long begin = System.nanoTime();
                for (int index = 0; index < latencies.length; index++) {
                    LockSupport.parkNanos(begin + index * 1_000_000_000L / perSecond - System.nanoTime());
                    producer.send(new ProducerRecord<>(topic, 0, null, ByteBuffer.allocate(100).putLong(System.nanoTime()).array()));
                }
            });
            writer.setDaemon(true);
            writer.start();
            for (int count = 0; count < latencies.length; ) {
                for (var record : poll(consumer)) latencies[count++] = System.nanoTime() - ByteBuffer.wrap(record.value()).getLong();
            }
        }
        return percentiles(latencies, perSecond * warmUpSeconds);
    }
}
