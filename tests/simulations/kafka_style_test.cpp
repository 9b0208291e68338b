// The habits in which the simulator's librdkafka and Java clients differ.
#include "simulations/workload/kafka_style.hpp"

#include "simulations/workload/kafka_abort_filter.hpp"
#include "simulations/workload/kafka_queue.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::sim;

namespace {

// `log` has one letter for each offset of one producer: a record, an abort marker or a commit marker.
template <class Filter>
std::vector<int64_t> delivered_offsets(std::string_view log, const std::vector<int64_t>& first_offsets) {
  listed_aborts listed;
  for (const auto first : first_offsets)
    listed.emplace(first, producer_id{7});
  Filter filter{listed};
  std::vector<int64_t> out;
  batch_header header;
  header.producer = producer_id{7};
  for (const char kind : log) {
    header.attributes = batch_header::transactional_bit;
    if (kind != 'r') header.attributes = batch_header::transactional_bit | batch_header::control_bit;
    if (filter.delivers(header, kind == 'a')) out.push_back(header.base_offset.value());
    header.base_offset = header.next_offset();
  }
  return out;
}

// An idempotent producer with seven batches, and five of them in flight at most.
class styled_producer {
public:
  static constexpr int16_t not_leader = 6, overloaded = 19, out_of_order = 45;

  explicit styled_producer(kafka_style style)
      : queue_(world_, past_, {"t", 0},
               {.idempotent = true, .repeats = true, .in_flight_max = 5, .style = style}) {
    for (const std::string name : {"a", "b", "c", "d", "e", "f", "g"}) {
      batch_builder builder;
      record_view record;
      record.time = timestamp{1};
      record.value = as_bytes(name);
      builder.add(record);
      past_.sent(name, queue_.at(), true, true);
      kafka_batch batch;
      batch.names = {name};
      batch.data = builder.finish();
      queue_.add(std::move(batch));
    }
  }

  kafka_queue::batch_ptr send_to(size_t node) {
    return queue_.next({producer_id{7}, producer_epoch{0}, -1}, node, std::to_string(node), 0);
  }
  void answer(const kafka_queue::batch_ptr& which, int16_t code) {
    REQUIRE(which);
    kafka::produce_response::topic::partition told;
    told.error_code = code;
    told.base_offset = code == 0 ? which->sequence : -1;
    queue_.answered(which, told, 0, 0);
  }
  void lose(const kafka_queue::batch_ptr& which) { queue_.lost(which, 0, 0); }
  [[nodiscard]] std::string failed_check() const {
    const auto& failure = world_.failed();
    return failure ? failure->check : "";
  }

private:
  world world_{1};
  history past_{world_};
  kafka_queue queue_;
};

} // namespace

TEST_CASE("kafka styles: half of the seeds have only generic clients, the others both real ones", "[sim]") {
  std::map<kafka_style, int> counts;
  for (uint64_t seed = 0; seed < 1000; ++seed) {
    const auto style = draw_kafka_style(seed, "one");
    ++counts[style];
    REQUIRE((style == kafka_style::generic) == (draw_kafka_style(seed, "other") == kafka_style::generic));
  }
  CHECK(counts[kafka_style::generic] > 400);
  CHECK(counts[kafka_style::librdkafka] > 180);
  CHECK(counts[kafka_style::java] > 180);
}

TEST_CASE("kafka styles: both consumers skip aborted records, also after an empty transaction", "[sim]") {
  const std::vector<int64_t> committed{3, 8};
  CHECK(delivered_offsets<java_abort_filter>("rrarcararc", {6, 0}) == committed);
  CHECK(delivered_offsets<librdkafka_abort_filter>("rrarcararc", {6, 0}) == committed);
}

TEST_CASE("kafka styles: a transaction that is listed twice hides records only from librdkafka", "[sim]") {
  CHECK(delivered_offsets<java_abort_filter>("rarc", {0, 0}) == std::vector<int64_t>{2});
  CHECK(delivered_offsets<librdkafka_abort_filter>("rarc", {0, 0}).empty());
}

TEST_CASE("kafka styles: librdkafka always waits for the former leader", "[sim]") {
  styled_producer producer{kafka_style::librdkafka};
  producer.answer(producer.send_to(0), 0);
  const auto waiting = producer.send_to(0);
  CHECK_FALSE(producer.send_to(1));
  producer.answer(waiting, styled_producer::not_leader);
  CHECK(producer.send_to(1) == waiting);
}

TEST_CASE("kafka styles: the oldest open batch stays among those that a node remembers", "[sim]") {
  styled_producer producer{kafka_style::generic};
  producer.answer(producer.send_to(0), 0);
  const auto stalled = producer.send_to(0);
  for (int i = 0; i < 4; ++i)
    producer.answer(producer.send_to(1), 0);
  CHECK_FALSE(producer.send_to(1));
  producer.answer(stalled, 0);
  CHECK(producer.send_to(1));
}

TEST_CASE("kafka styles: Java sends to a new leader at once, and retries one batch at a time", "[sim]") {
  styled_producer producer{kafka_style::java};
  const auto first = producer.send_to(0);
  const auto next = producer.send_to(1);
  const auto last = producer.send_to(1);
  producer.answer(next, styled_producer::overloaded);
  producer.answer(last, styled_producer::overloaded);
  CHECK_FALSE(producer.send_to(1));
  producer.lose(first);
  for (const auto& batch : {first, next}) {
    REQUIRE(producer.send_to(1) == batch);
    CHECK_FALSE(producer.send_to(1));
    producer.answer(batch, 0);
  }
  CHECK(producer.send_to(1) == last);
  CHECK(producer.send_to(1));
  CHECK(producer.failed_check().empty());
}

TEST_CASE("kafka styles: a first batch that was overtaken fails the world unless it is stored", "[sim]") {
  styled_producer producer{kafka_style::java};
  const auto first = producer.send_to(0);
  producer.answer(producer.send_to(1), 0);
  REQUIRE(producer.failed_check().empty());
  SECTION("the former leader refuses it") {
    producer.answer(first, styled_producer::not_leader);
    CHECK(producer.failed_check() == "sequences_hold");
  }
  SECTION("the new leader refuses its retry") {
    producer.lose(first);
    producer.answer(producer.send_to(1), styled_producer::out_of_order);
    CHECK(producer.failed_check() == "sequences_hold");
  }
  SECTION("the new leader has it") {
    producer.lose(first);
    producer.answer(producer.send_to(1), 0);
    CHECK(producer.failed_check().empty());
  }
}

TEST_CASE("kafka styles: a gap that Java's early retry causes is no failure", "[sim]") {
  styled_producer producer{kafka_style::java};
  const auto first = producer.send_to(0);
  const auto next = producer.send_to(0);
  producer.answer(first, styled_producer::overloaded);
  REQUIRE(producer.send_to(0) == first);
  const auto last = producer.send_to(0);
  producer.answer(next, styled_producer::overloaded);
  producer.answer(first, 0);
  producer.answer(last, styled_producer::out_of_order);
  CHECK(producer.failed_check().empty());
}

TEST_CASE("kafka styles: Java stays within five batches of its oldest open one", "[sim]") {
  styled_producer producer{kafka_style::java};
  const auto first = producer.send_to(0);
  for (int i = 0; i < 4; ++i)
    producer.answer(producer.send_to(1), 0);
  CHECK_FALSE(producer.send_to(1));
  producer.answer(first, 0);
  CHECK(producer.send_to(1));
}
