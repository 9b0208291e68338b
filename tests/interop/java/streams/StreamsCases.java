import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collections;
import java.util.Properties;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.*;

/** Runs the cases of stream_operators_test.py through Kafka's TopologyTestDriver, as streams_cases.cpp does through ours. */
public class StreamsCases {
  static final Duration RETENTION = Duration.ofDays(1);

  static KStream<String, String> asText(KTable<Windowed<String>, Long> windows) {
    return windows.toStream().filter((at, sum) -> sum != null)
        .map((at, sum) -> KeyValue.pair(at.key(), at.window().start() + "-" + at.window().end() + ":" + sum));
  }

  static KStream<String, String> build(StreamsBuilder builder, JsonNode given) {
    String name = given.get("operator").asText();
    Duration size = Duration.ofMillis(given.get("size").asLong()), grace = Duration.ofMillis(given.get("grace").asLong());
    KStream<String, String> left = builder.stream("left");
    KStream<String, String> values = left.filter((key, value) -> value != null);
    Aggregator<String, String, Long> add = (key, value, sum) -> sum + Long.parseLong(value);
    ValueJoiner<String, String, String> pair = (a, b) -> a + "+" + b;
    JoinWindows near = JoinWindows.ofTimeDifferenceAndGrace(size, grace);
    switch (name) {
      case "filter": return values.filter((key, value) -> Long.parseLong(value) % 2 == 0);
      case "map": return left.mapValues((key, value) -> key + value);
      case "flat_map": return values.flatMapValues(value -> Collections.nCopies(Integer.parseInt(value) % 3, value));
      case "merge": return left.merge(builder.stream("right"));
      case "key_by": return values.groupBy((key, value) -> value.substring(0, 1)).count().toStream().mapValues(n -> n.toString());
      case "count": return left.groupByKey().count().toStream().mapValues(n -> n.toString());
      case "aggregate":
        return left.groupByKey().aggregate(() -> 0L, add, Materialized.with(Serdes.String(), Serdes.Long())).toStream().mapValues(n -> n.toString());
      case "session":
        return asText(values.groupByKey().windowedBy(SessionWindows.ofInactivityGapAndGrace(size, grace))
            .emitStrategy(EmitStrategy.onWindowClose())
            .aggregate(() -> 0L, add, (key, a, b) -> a + b,
                Materialized.<String, Long, SessionStore<Bytes, byte[]>>with(Serdes.String(), Serdes.Long()).withRetention(RETENTION)));
      case "table_join": return left.join(builder.<String, String>table("right"), pair);
      case "table_left_join": return left.leftJoin(builder.<String, String>table("right"), pair);
      case "stream_join": return left.join(builder.<String, String>stream("right"), pair, near);
      case "stream_left_join": return left.leftJoin(builder.<String, String>stream("right"), pair, near);
      default:
        Duration advance = name.startsWith("hopping") ? Duration.ofMillis(given.get("advance").asLong()) : size;
        return asText(values.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(size, grace).advanceBy(advance))
            .emitStrategy(name.endsWith("final") ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate())
            .aggregate(() -> 0L, add,
                Materialized.<String, Long, WindowStore<Bytes, byte[]>>with(Serdes.String(), Serdes.Long()).withRetention(RETENTION)));
    }
  }

  public static void main(String[] arguments) throws Exception {
    Properties settings = new Properties();
    settings.put("state.dir", arguments[0]);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    settings.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
    settings.put("statestore.cache.max.bytes", 0);
    settings.put("__emit.interval.ms.kstreams.windowed.aggregation__", 0L);
    settings.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
    ObjectMapper json = new ObjectMapper();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null;) {
      JsonNode given = json.readTree(line);
      StreamsBuilder builder = new StreamsBuilder();
      build(builder, given).to("out");
      ArrayNode steps = json.createArrayNode();
      try (TopologyTestDriver driver = new TopologyTestDriver(builder.build(), settings)) {
        TestOutputTopic<String, String> out = driver.createOutputTopic("out", new StringDeserializer(), new StringDeserializer());
        for (JsonNode record : given.get("records")) {
          driver.createInputTopic(record.get(0).asText(), new StringSerializer(), new StringSerializer())
              .pipeInput(record.get(1).textValue(), record.get(2).textValue(), record.get(3).asLong());
          ArrayNode step = steps.addArray();
          out.readRecordsToList().forEach(result -> step.addArray().add(result.key()).add(result.value()).add(result.timestamp()));
        }
      }
      System.out.println(steps);
    }
  }
}
