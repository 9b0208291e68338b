import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.TimeWindows;

/**
 * Counts the words of topic "text": each word into "words", in windows of a minute into "windows", and by their kind, which the table
 * "kinds" tells of each word, into "counted-kinds". Arguments: BOOTSTRAP STATE [GUARANTEE]
 */
public final class WordCount {
  public static void main(String[] arguments) {
    Properties settings = new Properties();
    settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "word-count");
    settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
    settings.put(StreamsConfig.STATE_DIR_CONFIG, arguments[1]);
    if (arguments.length > 2) {
      settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, arguments[2]);
      settings.put(StreamsConfig.consumerPrefix("session.timeout.ms"), 6000);
    }
    settings.put(StreamsConfig.REPLICATION_FACTOR_CONFIG, 3);
    settings.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 500);
    settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
    settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);

    StreamsBuilder builder = new StreamsBuilder();
    KTable<String, String> kinds = builder.table("kinds");
    KStream<String, String> words =
        builder.<String, String>stream("text").flatMapValues(line -> Arrays.asList(line.split(" "))).selectKey((key, word) -> word);
    words.groupByKey().count().toStream().mapValues(String::valueOf).to("words");
    words.groupByKey()
        .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1)))
        .count()
        .toStream((window, count) -> window.key() + "@" + window.window().start())
        .mapValues(String::valueOf)
        .to("windows");
    words.join(kinds, (word, kind) -> kind)
        .selectKey((word, kind) -> kind)
        .groupByKey()
        .count()
        .toStream()
        .mapValues(String::valueOf)
        .to("counted-kinds");

    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
