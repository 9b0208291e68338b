// Situations that a whole node cannot be brought into at will: bugs, lying partitions, other nodes, full
// memory.
#include "kafka/errors.hpp"
#include "kafka/handlers/fetch_reads.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/records/group_records.hpp"
#include "tests/kafka/kafka_fixture.hpp"
#include "tests/support/scripted_front.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;
using pessoa::test::scripted_front;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

struct stage {
  node::test_loop loop;
  pessoa::test::kept_log log;
  std::shared_ptr<scripted_front::script> s = std::make_shared<scripted_front::script>(loop);
  wire_client c{std::make_unique<scripted_front>(s), log};

  template <class Request>
  answer get(const Request& asked, int16_t version) {
    auto slot = c.begin(asked, version);
    loop.run();
    REQUIRE(slot->got.has_value());
    return std::move(*slot->got);
  }
  template <class Request>
  typename answered_by<Request>::type ask(const Request& asked, int16_t version) {
    return wire_client::read<Request>(get(asked, version), version);
  }
};

actors::fetched nothing_at(const actors::fetch_command& asked, int64_t high_watermark) {
  actors::fetched out;
  out.next = asked.from;
  out.high_watermark = offset{high_watermark};
  return out;
}
actors::fetched data_of(const actors::fetch_command& asked, size_t size, int64_t high_watermark = 100) {
  auto out = nothing_at(asked, high_watermark);
  out.batches = bytes::take(raw(size));
  out.there = {size, size};
  return out;
}

fetch_request fetch_all(const std::string& topic, int32_t partitions, int32_t partition_max = 1 << 20) {
  fetch_request out;
  out.min_bytes = 1;
  out.max_wait_ms = 1000;
  out.topics.emplace_back().topic = topic;
  for (int32_t i = 0; i < partitions; ++i)
    node_peer::add(out, 0, i).partition_max_bytes = partition_max;
  return out;
}

} // namespace

TEST_CASE("kafka: a bug in a handler ends its connection alone and is logged", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1);
  t.s->on_produce = [](auto...) -> result<protocol::produced> { throw std::runtime_error{"a defect"}; };
  auto a = t.get(node_peer::produce_of("t", batch_of(1)), 9);
  CHECK_FALSE(a.message.has_value());
  REQUIRE(a.close.has_value());
  CHECK(a.close->code == ec::internal);
  t.s->on_fetch = [](auto&&...) -> kj::Promise<result<actors::fetched>> {
    return kj::evalLater([]() -> result<actors::fetched> { KJ_FAIL_REQUIRE("another defect"); });
  };
  a = t.get(node_peer::fetch_of("t", 0), 11);
  REQUIRE(a.close.has_value());
  CHECK(a.close->code == ec::internal);
  std::string lines;
  for (auto& line : t.log.lines)
    lines += line + "\n";
  CHECK_THAT(lines, Contains("a defect") && Contains("another defect") && Contains("127.0.0.1:50001"));
  CHECK(t.ask(api_versions_request{"a", "1"}, 3).error_code == 0);
}

TEST_CASE("kafka: every error of a partition is answered by partition", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1);
  for (auto& info : all_errors()) {
    if (info.code == ec::none) continue;
    CAPTURE(info.name);
    error why{info.code, "because"};
    t.s->on_produce = [&](auto...) { return result<protocol::produced>{why}; };
    t.s->on_fetch = [&](auto&&...) -> kj::Promise<result<actors::fetched>> {
      return result<actors::fetched>{why};
    };
    t.s->on_offset = [&](auto&&...) { return result<actors::offset_answer>{why}; };
    t.s->on_epoch = [&](auto&&...) { return result<protocol::epoch_end>{why}; };

    auto produced = t.ask(node_peer::produce_of("t", batch_of(1)), 9).topics[0].partitions[0];
    CHECK(produced.error_code == kafka_number(info.code, api_key::produce, 9));
    CHECK_THAT(produced.error_message.value_or(""), Contains("because"));
    CHECK(produced.base_offset == -1);

    auto a = t.get(node_peer::fetch_of("t", 0), 12);
    auto fetched = wire_client::read<fetch_request>(a, 12).topics[0].partitions[0];
    CHECK(fetched.records->empty());
    if (info.code == ec::overloaded)
      CHECK(a.mute > duration{0});
    else
      CHECK(fetched.error_code == kafka_number(info.code, api_key::fetch, 12));
    if (info.code == ec::fenced_leader_epoch) {
      CHECK(fetched.current_leader.leader_id == 1);
      CHECK(fetched.current_leader.leader_epoch == 3);
    }

    list_offsets_request offsets;
    offsets.topics.emplace_back().name = "t";
    offsets.topics[0].partitions.emplace_back().timestamp = -1;
    CHECK(t.ask(offsets, 6).topics[0].partitions[0].error_code
          == kafka_number(info.code, api_key::list_offsets, 6));
    offset_for_leader_epoch_request epochs;
    epochs.topics.emplace_back().topic = "t";
    epochs.topics[0].partitions.emplace_back();
    CHECK(t.ask(epochs, 4).topics[0].partitions[0].error_code
          == kafka_number(info.code, api_key::offset_for_leader_epoch, 4));
  }
}

TEST_CASE("kafka: a node without a Kafka listener is no broker, and a leader there is told as unreachable",
          "[kafka]") {
  stage t;
  t.s->add_node(2, "");
  t.s->add_node(3, "10.0.0.3:9093");
  t.s->add_topic("off", 1, 2);
  t.s->add_topic("on", 1, 3);
  t.s->add_topic("none", 1, -1);
  t.s->table->controller = node_id{2};
  auto told = t.ask(metadata_request{}, 9);
  REQUIRE(told.brokers.size() == 2);
  CHECK(told.brokers[0].host == "127.0.0.1");
  CHECK(told.brokers[1].node_id == 3);
  CHECK(told.brokers[1].host == "10.0.0.3");
  CHECK(told.brokers[1].port == 9093);
  CHECK(told.controller_id == -1);
  for (int16_t version : {5, 6}) {
    for (auto& topic : t.ask(metadata_request{}, version).topics) {
      auto& p = topic.partitions.at(0);
      CAPTURE(*topic.name, version);
      CHECK(topic.error_code == 0);
      if (topic.name == "on") {
        CHECK(p.error_code == 0);
        CHECK(p.leader_id == 3);
        CHECK(p.offline_replicas.empty());
      } else {
        CHECK(p.leader_id == -1);
        CHECK(p.error_code == (topic.name == "off" && version >= 6 ? 72 : 5));
        CHECK(p.offline_replicas.size() == 1);
      }
    }
  }
}

TEST_CASE("kafka: a node that is down is no broker until it is back, and its replicas are offline",
          "[kafka]") {
  stage t;
  t.s->add_node(2, "10.0.0.2:9092");
  t.s->add_topic("t", 1, 2);
  for (bool down : {true, false}) {
    t.s->table->nodes.at(node_id{2}).fenced = down;
    auto told = t.ask(metadata_request{}, 9);
    auto& p = told.topics.at(0).partitions.at(0);
    CAPTURE(down);
    CHECK(told.brokers.size() == (down ? 1 : 2));
    CHECK(p.error_code == (down ? 5 : 0));
    CHECK(p.leader_id == (down ? -1 : 2));
    CHECK(p.offline_replicas == (down ? std::vector<int32_t>{2} : std::vector<int32_t>{}));
    CHECK(t.ask(describe_cluster_request{}, 0).brokers.size() == (down ? 1 : 2));
  }
}

TEST_CASE("kafka: librdkafka is not told a leader whose link breaks just after it has asked", "[kafka]") {
  stage t;
  t.s->add_node(2, "10.0.0.2:9092");
  t.s->add_node(3, "10.0.0.3:9092");
  auto& route = t.s->add_topic("t", 1, 2);
  auto partition = route.partitions[0];
  partition.replicas = partition.isr = {node_id{2}, node_id{3}};
  route.partitions.replace({0}, [&](size_t /*index*/) { return partition; });
  api_versions_request hello;
  hello.client_software_name = GENERATE("librdkafka", "confluent-kafka-go");
  hello.client_software_version = "2.0.2";
  t.ask(hello, 3);
  metadata_request asked;
  asked.topics.emplace().emplace_back().name = "t";
  auto slot = t.c.begin(asked, 9);
  auto pass = [&](duration span) {
    t.loop.run();
    t.s->pass(span);
    t.loop.run();
  };
  pass(5ms);
  REQUIRE_FALSE(slot->got.has_value());
  const bool breaks = GENERATE(false, true);
  if (breaks) {
    t.s->broken_links[node_id{2}] = t.s->clock.now();
    pass(100ms);
    partition.leader = node_id{3};
    route.partitions.replace({0}, [&](size_t /*index*/) { return partition; });
  }
  pass(15ms);
  const auto told = wire_client::read<metadata_request>(slot->got.value(), 9);
  CHECK(told.topics.at(0).partitions.at(0).leader_id == (breaks ? 3 : 2));
}

TEST_CASE("kafka: metadata waits a moment for the successor of a leader whose link broke", "[kafka]") {
  stage t;
  t.s->add_node(2, "10.0.0.2:9092");
  t.s->add_node(3, "10.0.0.3:9092");
  auto& route = t.s->add_topic("t", 1, 2);
  t.s->add_topic("other", 1, 3);
  t.s->broken_links[node_id{2}] = t.s->clock.now();
  metadata_request asked;
  asked.topics.emplace().emplace_back().name = "other";
  CHECK(t.ask(asked, 9).topics.at(0).partitions.at(0).leader_id == 3);
  asked.topics->at(0).name = "t";
  auto slot = t.c.begin(asked, 9);
  auto pass = [&](duration span) {
    t.loop.run();
    t.s->pass(span);
    t.loop.run();
  };
  auto told = [&] { return wire_client::read<metadata_request>(slot->got.value(), 9); };
  pass(100ms);
  REQUIRE_FALSE(slot->got.has_value());
  SECTION("the node is fenced, and stays listed for clients of a topic a little longer") {
    auto moved = route.partitions[0];
    moved.leader = node_id{3};
    route.partitions.replace({0}, [&](size_t /*index*/) { return moved; });
    t.s->table->nodes.at(node_id{2}).fenced = true;
    pass(5ms);
    CHECK(told().topics.at(0).partitions.at(0).leader_id == 3);
    CHECK(told().topics.at(0).partitions.at(0).offline_replicas == std::vector<int32_t>{2});
    CHECK(told().brokers.size() == 3);
    CHECK(t.ask(metadata_request{}, 9).brokers.size() == 2);
    pass(2s);
    CHECK(t.ask(asked, 9).brokers.size() == 2);
  }
  SECTION("only the link is cut, and later answers do not wait") {
    pass(400ms);
    CHECK(told().topics.at(0).partitions.at(0).leader_id == 2);
    CHECK(t.ask(asked, 9).topics.at(0).partitions.at(0).leader_id == 2);
  }
}

TEST_CASE("kafka: a node that is cut off leaves itself out of the brokers, and then disconnects", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1);
  t.s->next_redirect = api::redirect::omit_self;
  CHECK(t.ask(metadata_request{}, 9).brokers.at(0).node_id == 1); // there is no other to name
  t.s->add_node(2, "10.0.0.2:9092");
  auto told = t.ask(metadata_request{}, 9);
  REQUIRE(told.brokers.size() == 1);
  CHECK(told.brokers[0].node_id == 2);
  CHECK(told.topics.at(0).partitions.at(0).leader_id == -1);
  CHECK(told.topics.at(0).partitions.at(0).error_code == 5);
  t.s->next_redirect = api::redirect::disconnect;
  CHECK(t.get(metadata_request{}, 9).close.has_value());
}

TEST_CASE("kafka: a site that is cut off names none of its nodes to a client that is to leave", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1, 4);
  for (const int id : {2, 3, 4})
    t.s->add_node(id, "10.0.0." + std::to_string(id) + ":9092");
  t.s->table->voters = {node_id{1}, node_id{2}, node_id{3}};
  t.s->table->nodes[node_id{1}].linked = t.s->table->nodes[node_id{4}].linked = true;
  t.s->next_redirect = api::redirect::omit_self;
  const auto told = t.ask(metadata_request{}, 9);
  REQUIRE(told.brokers.size() == 2);
  CHECK(told.brokers[1].node_id == 3);
  CHECK(told.topics.at(0).partitions.at(0).error_code == 5);
  t.s->table->nodes[node_id{2}].linked = true; // a majority, so node 4 may well be fine
  t.s->next_redirect = api::redirect::omit_self;
  CHECK(t.ask(metadata_request{}, 9).topics.at(0).partitions.at(0).leader_id == 4);
}

TEST_CASE("kafka: a partition of this node that is not open yet has no leader", "[kafka]") {
  stage t;
  auto& route = t.s->add_topic("t", 2);
  auto broken = route.partitions[1];
  broken.offline = error{ec::storage_failed, "the disk"};
  route.partitions.replace({1}, [&](size_t /*index*/) { return broken; });
  auto told = t.ask(metadata_request{}, 9).topics.at(0);
  for (auto& p : told.partitions) {
    CHECK(p.error_code == 5);
    CHECK(p.leader_id == -1);
    CHECK(p.leader_epoch == 3);
  }
  CHECK(told.partitions[0].offline_replicas.empty());
  CHECK(told.partitions[1].offline_replicas == std::vector<int32_t>{1});
}

TEST_CASE("kafka: topics that cannot come into being say so, so that a client asks again", "[kafka]") {
  stage t;
  t.s->creates = true;
  t.s->on_change = [](const std::string& name) -> result<controller_outcome> {
    return error{name == "full"   ? ec::disk_full
                 : name == "many" ? ec::invalid_partitions
                                  : ec::timed_out,
                 ""};
  };
  metadata_request asked;
  asked.topics.emplace();
  for (auto name : {"full", "many", "slow"})
    asked.topics->emplace_back().name = name;
  auto told = t.ask(asked, 9).topics;
  CHECK(told.at(0).error_code == 56);
  CHECK(told.at(1).error_code == 37);
  CHECK(told.at(2).error_code == 5);
}

TEST_CASE("kafka: an id that cannot be had now is asked for again", "[kafka]") {
  stage t;
  for (auto code : {ec::leader_not_available, ec::overloaded, ec::timed_out, ec::shutting_down}) {
    t.s->on_id = [&] { return result<producer_id>{code, ""}; };
    auto told = t.ask(init_producer_id_request{}, 4);
    CHECK(told.error_code == 14);
    CHECK(told.producer_id == -1);
  }
}

TEST_CASE("kafka: a partition that will not let a fetch wait is answered and slowed down, not asked again "
          "and again",
          "[kafka]") {
  stage t;
  t.s->add_topic("t", 2);
  t.s->on_fetch = [](partition_id, actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    return result<actors::fetched>{nothing_at(asked, 0)}; // also when it should park
  };
  auto a = t.get(fetch_all("t", 2), 11);
  CHECK(t.s->fetches <= 6);
  CHECK(a.mute > duration{0});
  CHECK(wire_client::read<fetch_request>(a, 11).throttle_time_ms > 0);
}

TEST_CASE("kafka: a fetch of many partitions asks for no more at a time than its bound, and few times",
          "[kafka]") {
  stage t;
  constexpr int32_t count = 300;
  t.s->add_topic("t", count);
  size_t open = 0, most = 0;
  t.s->on_fetch = [&](partition_id index,
                      actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    open += asked.bytes_max;
    most = std::max(most, open);
    size_t there = index.value() % 3 == 0 ? 5000 : 0;
    auto out = data_of(asked, asked.bytes_max < there ? 0 : there, there > 0 ? 9 : 0);
    out.there = {there, there};
    return kj::evalLater([&open, given = asked.bytes_max, out] {
      open -= given;
      return result<actors::fetched>{out};
    });
  };
  auto asked = fetch_all("t", count);
  asked.max_bytes = 4 << 20;
  auto told = t.ask(asked, 11);
  CHECK(most <= 4u << 20);
  CHECK(t.s->fetches <= 2 * count);
  for (auto& p : told.topics.at(0).partitions)
    CHECK(p.records->size() == (p.partition_index % 3 == 0 ? 5000 : 0));
}

TEST_CASE("kafka: a fetch is not held for ever by bytes that come in drops", "[kafka]") {
  stage t;
  t.s->add_topic("t", 2);
  size_t grown = 0;
  t.s->on_fetch = [&](partition_id, actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    ++grown; // each time a byte more, and never enough
    auto size = std::min(grown, asked.bytes_max);
    return kj::evalLater([out = data_of(asked, size)] { return result<actors::fetched>{out}; });
  };
  auto asked = fetch_all("t", 2);
  asked.min_bytes = 1 << 20;
  auto told = t.ask(asked, 11);
  CHECK(told.topics.at(0).partitions.at(0).records->size() > 0);
  CHECK(t.s->fetches <= 4 * fetch_rounds_max + 4);
}

TEST_CASE("kafka: what a fetch reads is counted for as long as the answer lives", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1);
  t.s->on_fetch = [&](partition_id, actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    auto out = data_of(asked, 3000);
    out.charge = scripted_front{t.s}.reserve_reply(3000);
    return result<actors::fetched>{out};
  };
  {
    auto a = t.get(fetch_all("t", 1), 11);
    CHECK(t.s->reserved == 3000);
  }
  CHECK(t.s->reserved == 0);
}

TEST_CASE("kafka: a fetch that wakes when the memory for answers is full is slowed down too", "[kafka]") {
  stage t;
  t.s->add_topic("t", 2);
  kj::Own<kj::PromiseFulfiller<result<actors::fetched>>> parked;
  t.s->on_fetch = [&](partition_id index,
                      actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    if (asked.bytes_min == 0 || index.value() > 0) {
      if (asked.bytes_min == 0)
        return result<actors::fetched>{nothing_at(asked, asked.bytes_max == 0 ? 5 : 0)};
      return kj::NEVER_DONE;
    }
    auto made = kj::newPromiseAndFulfiller<result<actors::fetched>>();
    parked = kj::mv(made.fulfiller);
    return kj::mv(made.promise);
  };
  auto slot = t.c.begin(fetch_all("t", 2), 11);
  t.loop.run();
  REQUIRE_FALSE(slot->got.has_value());
  parked->fulfill(error{ec::overloaded, "full"});
  t.loop.run();
  REQUIRE(slot->got.has_value());
  CHECK(slot->got->mute > duration{0});
  auto told = wire_client::read<fetch_request>(*slot->got, 11).topics.at(0).partitions;
  CHECK(told.at(0).error_code == 0);
  CHECK(told.at(0).high_watermark == 5); // asked for, so that it is not taken for the end
  CHECK(told.at(1).error_code == 0);
}

TEST_CASE("kafka: the bytes that are missing are shared out among all that are waited for", "[kafka]") {
  stage t;
  t.s->add_topic("t", 3);
  std::vector<size_t> thresholds;
  t.s->on_fetch = [&](partition_id index,
                      actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    if (asked.bytes_min == 0) return result<actors::fetched>{data_of(asked, index.value() == 1 ? 400 : 0)};
    thresholds.push_back(asked.bytes_min);
    return kj::NEVER_DONE;
  };
  auto asked = fetch_all("t", 3);
  asked.min_bytes = 1000;
  auto slot = t.c.begin(asked, 11);
  t.loop.run();
  CHECK(thresholds == std::vector<size_t>{200, 600, 200});
  t.s->pass(1001ms);
  REQUIRE(slot->got.has_value());
  CHECK(wire_client::read<fetch_request>(*slot->got, 11).topics.at(0).partitions.at(1).records->size()
        == 400);
}

TEST_CASE("kafka: an answer that cannot be encoded ends the connection", "[kafka]") {
  stage t;
  auto& route = t.s->add_topic("t", 1);
  route.name = std::string(40'000, 'x'); // no length field of an old version holds it
  auto a = t.get(metadata_request{}, 1);
  CHECK_FALSE(a.message.has_value());
  CHECK(a.close.has_value());
}

TEST_CASE("kafka: who asks the wrong node to delete records is sent to another, and nobody waits for ever",
          "[kafka]") {
  stage t;
  t.s->add_topic("t", 3);
  t.s->on_deletion = [](partition_id partition, offset before) -> kj::Promise<result<offset>> {
    if (partition == partition_id{0}) return result<offset>{ec::not_leader, "it is led by node 2"};
    if (partition == partition_id{1}) return kj::NEVER_DONE;
    return result<offset>{before};
  };
  delete_records_request asked;
  asked.timeout_ms = 5000;
  asked.topics = {{"t", {{0, 1}, {1, 1}, {2, 1}}}};
  auto slot = t.c.begin(asked, 2);
  t.loop.run();
  CHECK_FALSE(slot->got.has_value());
  t.s->pass(5s);
  REQUIRE(slot->got.has_value());
  auto told = wire_client::read<delete_records_request>(*slot->got, 2).topics.at(0).partitions;
  REQUIRE(told.size() == 3);
  CHECK(told[0].error_code == 6);
  CHECK(told[1].error_code == 7);
  CHECK(told[2] == delete_records_response::topic::partition{2, 1, 0});
}

TEST_CASE("kafka: what the controller does not do now may be asked for again", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1);
  t.s->on_change = [](const std::string&) {
    return result<controller_outcome>{ec::overloaded, "10000 changes wait"};
  };
  create_partitions_request more;
  more.topics = {{"t", 2, std::nullopt}};
  CHECK(t.ask(more, 2).results.at(0).error_code == 7);
  CHECK(t.ask(more, 3).results.at(0).error_code == 89);
  t.s->on_change = [](const std::string&) {
    return result<controller_outcome>{ec::not_leader, "nobody leads the metadata log"};
  };
  CHECK(t.ask(more, 3).results.at(0).error_code == 41);
  alter_configs_request settings;
  settings.resources = {{2, "t", {}}};
  CHECK(t.ask(settings, 2).responses.at(0).error_code == 41);
}

TEST_CASE("kafka: Fetch leaves out empty batches, unless the reader needs one to advance", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1);
  auto first = batch_of(1), last = batch_of(1);
  stamp_batch(last.data(), offset{20}, leader_epoch{0});
  auto gap = [](int64_t begin, int64_t end) { return make_gap(offset{begin}, offset{end}, leader_epoch{0}); };
  auto concatenated = [](const std::vector<raw>& batches) {
    raw out;
    for (const auto& batch : batches)
      out.insert(out.end(), batch.begin(), batch.end());
    return out;
  };
  auto served = [&](const std::vector<raw>& stored, int16_t version = 11) {
    t.s->on_fetch = [&](partition_id, actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
      auto out = nothing_at(asked, 100);
      out.batches = bytes::take(concatenated(stored));
      return result<actors::fetched>{std::move(out)};
    };
    const auto answer = t.ask(fetch_all("t", 1), version);
    const auto got = answer.topics.at(0).partitions.at(0).records->view();
    return raw(got.begin(), got.end());
  };
  CHECK(served({first, gap(1, 10), gap(10, 20), last, gap(21, 30)}) == concatenated({first, last}));
  CHECK(served({gap(0, 10), gap(10, 20)}, 10) == gap(10, 20));
  const auto marker = served({gap(0, 10), gap(10, 20)});
  const auto header = parse_batch_header(marker).value();
  CHECK((header.control() && !header.idempotent() && batch_crc_matches(marker)));
  CHECK(header.record_count == 1);
  CHECK(header.base_offset == offset{19});
  CHECK(header.next_offset() == offset{20});
}

TEST_CASE("kafka: Fetch up to version 10 waits behind an empty batch at the end of the log", "[kafka]") {
  stage t;
  t.s->add_topic("t", 1);
  t.s->on_fetch = [](partition_id, actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    if (asked.bytes_min > 0) return kj::NEVER_DONE;
    auto out = nothing_at(asked, 20);
    if (asked.from < offset{20}) out.batches = bytes::take(make_gap(offset{0}, offset{20}, leader_epoch{0}));
    return result<actors::fetched>{std::move(out)};
  };
  CHECK(t.ask(fetch_all("t", 1), 11).topics.at(0).partitions.at(0).records->size() > 0);
  auto waiting = t.c.begin(fetch_all("t", 1), 10);
  t.loop.run();
  CHECK_FALSE(waiting->got.has_value());
  t.s->pass(1s);
  t.loop.run();
  const auto told = wire_client::read<fetch_request>(waiting->got.value(), 10);
  CHECK(told.topics.at(0).partitions.at(0).records->size() == 0);
  CHECK(told.topics.at(0).partitions.at(0).high_watermark == 20);
}

TEST_CASE("kafka: Fetch reads the offsets topic until it finds a committed offset or the end", "[kafka]") {
  stage t;
  t.s->add_topic("__consumer_offsets", 1);
  const partition_key read{t.s->add_topic("t", 1).id, partition_id{0}};
  const std::vector<group_record> log{
      group_barrier{},
      offset_committed{"g", {topic_id{}, partition_id{0}}, offset{1}, no_epoch, "", timestamp{1}},
      offset_committed{"g", read, offset{42}, leader_epoch{3}, "m", timestamp{7}}, group_barrier{},
      group_removed{"other"}};
  t.s->on_fetch = [&](partition_id, actors::fetch_command& asked) -> kj::Promise<result<actors::fetched>> {
    const auto record = encode(log.at(static_cast<size_t>(asked.from.value())));
    batch_builder builder;
    builder.add({timestamp{1},
                 byte_view{record.key},
                 record.value ? std::optional{byte_view{*record.value}} : std::nullopt,
                 {}});
    auto batch = builder.finish();
    stamp_batch(batch.data(), asked.from, leader_epoch{3});
    auto out = nothing_at(asked, std::ssize(log));
    out.batches = bytes::take(std::move(batch));
    return result<actors::fetched>{std::move(out)};
  };
  const auto found = t.ask(node_peer::fetch_of("__consumer_offsets", 0), 11);
  auto reader = batch_reader::open(found.topics.at(0).partitions.at(0).records->view()).value();
  const auto entry = reader.next().value().value();
  CHECK(entry.at == offset{2});
  CHECK(std::ranges::equal(entry.record.key.value(), raw{0, 1, 0, 1, 'g', 0, 1, 't', 0, 0, 0, 0}));
  CHECK(std::ranges::equal(entry.record.value.value(), raw{0, 3, 0, 0,   0, 0, 0, 0, 0, 42, 0, 0, 0,
                                                           3, 0, 1, 'm', 0, 0, 0, 0, 0, 0,  0, 7}));

  const auto rest = t.ask(node_peer::fetch_of("__consumer_offsets", 3), 11);
  const auto header = parse_batch_header(rest.topics.at(0).partitions.at(0).records->view()).value();
  CHECK(header.control());
  CHECK(header.base_offset == offset{4});
  CHECK(header.next_offset() == offset{5});
}
