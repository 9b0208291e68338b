import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Properties;
import java.util.function.ToLongFunction;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/** The queries of nexmark_worker.cpp with Kafka Streams, and its arguments. Stores and caches are as they come. */
public class Nexmark {
  public static class Bid { public long auction, bidder; public String channel, extra; public long price, time; }
  public static class Auction { public long id; public String item; public long reserve, seller, time; }
  public static class Person { public String city; public long id; public String name; public long time; }
  public static class HotItem { public long auction, bids, start; }

  static final ObjectMapper JSON = new ObjectMapper();
  static final Duration TEN = Duration.ofSeconds(10), GRACE = Duration.ofSeconds(1);
  // After the pause, one side runs ahead by a whole fetch; with less grace, results are lost.
  static final Duration JOIN_GRACE = Duration.ofMinutes(5);

  static <T> Serde<T> json(Class<T> type) {
    ObjectReader reader = JSON.readerFor(type);
    ObjectWriter writer = JSON.writerFor(type);
    return Serdes.serdeFrom((topic, value) -> {
      try { return value == null ? null : writer.writeValueAsBytes(value); } catch (IOException e) { throw new UncheckedIOException(e); }
    }, (topic, bytes) -> {
      try { return bytes == null ? null : reader.<T>readValue(bytes); } catch (IOException e) { throw new UncheckedIOException(e); }
    });
  }

  static <T> KStream<String, T> read(StreamsBuilder builder, String topic, Class<T> type, ToLongFunction<T> time) {
    return builder.stream(topic, Consumed.with(Serdes.String(), json(type))
        .withTimestampExtractor((record, previous) -> time.applyAsLong(type.cast(record.value()))));
  }

  static void build(StreamsBuilder builder, String query, String id) {
    String out = id + "-out";
    if (query.equals("q8")) {
      read(builder, id + "-persons", Person.class, person -> person.time)
          .join(read(builder, id + "-auctions", Auction.class, auction -> auction.time), (seller, offer) -> seller.name + " " + offer.id,
              JoinWindows.ofTimeDifferenceAndGrace(TEN, JOIN_GRACE), StreamJoined.with(Serdes.String(), json(Person.class), json(Auction.class)))
          .to(out);
      return;
    }
    KStream<String, Bid> bids = read(builder, id + "-bids", Bid.class, bid -> bid.time);
    Suppressed<Windowed<?>> whenClosed = Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded());
    switch (query) {
      case "q1" -> bids.mapValues(bid -> { bid.price = bid.price * 908 / 1000; return bid; }).to(out, Produced.valueSerde(json(Bid.class)));
      case "q2" -> bids.filter((key, bid) -> bid.auction % 123 == 0).mapValues(bid -> Long.toString(bid.price)).to(out);
      case "q5" -> bids.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(TEN, GRACE).advanceBy(Duration.ofSeconds(2)))
          .count().suppress(whenClosed).toStream()
          .map((at, count) -> {
            HotItem item = new HotItem();
            item.auction = Long.parseLong(at.key());
            item.bids = count;
            item.start = at.window().start();
            return KeyValue.pair(Long.toString(item.start), item);
          })
          .groupByKey(Grouped.with(Serdes.String(), json(HotItem.class)))
          .reduce((best, next) -> next.bids > best.bids || (next.bids == best.bids && next.auction > best.auction) ? next : best)
          .toStream().to(out, Produced.valueSerde(json(HotItem.class)));
      // suppress() emits a session one millisecond before it closes.
      default -> bids.groupByKey().windowedBy(SessionWindows.ofInactivityGapAndGrace(TEN, GRACE.plusMillis(1)))
          .count().suppress(whenClosed).toStream().filter((at, count) -> count != null)
          .map((at, count) -> KeyValue.pair(at.key(), "{\"start\":" + at.window().start() + ",\"end\":" + at.window().end() + ",\"value\":" + count + "}"))
          .to(out, Produced.with(Serdes.String(), Serdes.String()));
    }
  }

  public static void main(String[] arguments) throws Exception {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    settings.put("application.id", arguments[2]);
    settings.put("state.dir", arguments[3]);
    settings.put("session.timeout.ms", arguments[4]);
    settings.put("heartbeat.interval.ms", 1000);
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    StreamsBuilder builder = new StreamsBuilder();
    build(builder, arguments[1], arguments[2]);
    new KafkaStreams(builder.build(), settings).start();
    Thread.currentThread().join();
  }
}
