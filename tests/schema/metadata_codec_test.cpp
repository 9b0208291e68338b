#include "schema/wire/metadata_codec.hpp"

#include "schema/seams/random.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

std::vector<metadata_record> one_of_each() {
  seeded_random random{7};
  auto id = [&] { return draw_uuid(random); };
  topic_id topic{id()};
  return {
      cluster_created{cluster_id{id()}, "prod", 3},
      node_registered{node_id{1},
                      directory_id{id()},
                      "127.0.0.1:18880",
                      "",
                      "[::1]:9092",
                      "h:1",
                      "r1",
                      "0.1.0",
                      5,
                      true,
                      2,
                      7,
                      {{"outside", "k1:9094"}}},
      topic_created{topic,
                    "orders",
                    3,
                    {{"retention.ms", "-1"}},
                    {{{node_id{1}, node_id{2}}}, {{node_id{2}}}},
                    {99, true}},
      topic_deleted{topic, 0xfedcba9876543210, leader_epoch{7}},
      topic_config_changed{topic, {{"segment.bytes", "1048576"}, {"retention.ms", "1"}}},
      partitions_added{topic, {{{node_id{3}}}}},
      partition_changed{topic,
                        partition_id{1},
                        node_id{2},
                        leader_epoch{5},
                        {node_id{1}, node_id{2}},
                        {node_id{2}},
                        9,
                        2,
                        {node_id{1}},
                        {node_id{3}},
                        {node_id{4}},
                        {node_id{5}},
                        {node_id{6}},
                        {node_id{7}, node_id{1}},
                        move_reason::balance,
                        true,
                        {leader_epoch{4}, {leader_epoch{3}, offset{70}}, leader_epoch{2}}},
      producer_ids_allocated{node_id{1}, producer_id{2000}},
      feature_level_raised{2},
      term_began{node_id{3}, 77, metadata_index{12}},
      node_fenced{node_id{1}, incarnation{7}, true},
      node_unfenced{node_id{1}, incarnation{8}},
      node_id_reserved{node_id{4}},
      voters_changed{{{node_id{1}, directory_id{id()}}, {node_id{2}, directory_id{id()}}},
                     {{node_id{1}, directory_id{id()}}}},
      cluster_recovered{{node_id{2}, node_id{3}}, true},
      node_marked{node_id{2}, {true, true, true, true, true, timestamp{1'700'000'000'000}, true, true}},
      records_lost{{topic, partition_id{1}}, offset{300}, offset{600}, node_id{2}, true},
      losses_acknowledged{},
      topic_replicas_changed{topic, 5},
      node_removed{node_id{4}},
      moves_configured{true, 1U << 20U},
      topic_restored{topic},
      access_changed{
          {{"app",
            user_change::action::alter,
            true,
            {scram_verifier{"salt", 4096, "stored", "server"}, std::nullopt}}},
          {{"User:app", resource_kind::group, "pay", true, access_operation::read, true, "10.0.0.0/8"}},
          {{"User:*", resource_kind::topic, "*"}}},
      hold_changed{metadata_index{12}, 3, {topic}, {topic, topic}, true},
      bucket_chosen{archive_id{id()}, "s3://events/prod", archive_id{id()}, true, true, true},
      origins_changed{topic, {{topic_id{id()}, cut_id{id()}, {offset{9}}, {offset{7}}}}},
      partition_resumed{{topic, partition_id{2}},
                        {5, offset{1}, offset{9}, leader_epoch{2}, leader_epoch{3}, timestamp{77}}},
      columns_published{topic, {"query totals", "User:app", R"({"columns":[]})"}},
      partitions_changed{{{{topic, partition_id{0}}, {1, true, 1, 2, 4, 8}},
                          {{topic, partition_id{9'999}}, {}},
                          {{topic_id{id()}, partition_id{3}}, {63, false, uint64_t{1} << 63U}}}},
      moved_for_load{{topic, partition_id{3}}, node_id{1}, node_id{2}, true, timestamp{77}, "node 1 is busy"},
      ownership_changed{topic, {"source shop", true, true}},
      compaction_requested{topic, {3, {{offset{1}, offset{7}}, {offset{0}, offset{0}}}}},
  };
}

} // namespace

TEST_CASE("metadata codec: a restored topic keeps its origins", "[schema][metadata]") {
  const topic_origin origin{topic_id{{1}}, cut_id{{2}}, {offset{9}}, {offset{5}}};
  const archive_origin archived{archive_id{{4}},
                                {{1, offset{2}, offset{3}, leader_epoch{4}, leader_epoch{5}, timestamp{6}}}};
  const metadata_record record =
      topic_created{topic_id{{3}}, "restored", 3, {}, {{{node_id{1}}}}, {7, true, {origin}, true, archived}};
  CHECK(wire::decode_metadata(wire::encode_metadata(record)).value() == record);
}

TEST_CASE("metadata codec: a node without a bucket differs from one that does not say",
          "[schema][metadata]") {
  node_registered node;
  for (const auto& bucket : std::vector<std::optional<std::string>>{std::nullopt, "", "s3://events/prod"}) {
    node.bucket = bucket;
    CHECK(wire::decode_metadata(wire::encode_metadata(node)).value() == metadata_record{node});
  }
}

TEST_CASE("metadata codec: every kind of record survives its bytes", "[schema][metadata]") {
  auto records = one_of_each();
  REQUIRE(records.size() == std::variant_size_v<metadata_record>);
  for (size_t i = 0; i < records.size(); ++i) {
    REQUIRE(records[i].index() == i);
    auto bytes = wire::encode_metadata(records[i]);
    auto back = wire::decode_metadata(bytes);
    REQUIRE(back.ok());
    CHECK(*back == records[i]);
  }
}

TEST_CASE("metadata codec: a changed partition takes six bytes, and at worst what the limits count on",
          "[schema][metadata]") {
  constexpr size_t count = 5'000, head_bytes_max = 256;
  seeded_random random{3};
  partitions_changed usual, worst;
  for (size_t i = 0; i < count; ++i) {
    usual.entries.push_back({{topic_id{{1}}, partition_id{static_cast<int32_t>(i)}}, {1, i % 3 == 0, 1}});
    worst.entries.push_back({{topic_id{draw_uuid(random)}, partition_id{0}}, {1, true, i}});
  }
  CHECK(wire::encode_metadata(usual).size() <= 6 * count + head_bytes_max);
  const auto bytes = wire::encode_metadata(worst);
  CHECK(bytes.size() <= partitions_changed::entry_bytes_max * count + head_bytes_max);
  CHECK(wire::decode_metadata(bytes).value() == metadata_record{worst});
}

TEST_CASE("metadata codec: damaged bytes are refused or read as a record, never worse",
          "[schema][metadata]") {
  seeded_random random{11};
  auto records = one_of_each();
  size_t refused = 0;
  for (int round = 0; round < 20'000; ++round) {
    auto bytes = wire::encode_metadata(records[random.below(records.size())]);
    for (uint64_t i = 0, n = 1 + random.below(4); i < n; ++i)
      bytes[random.below(bytes.size())] = static_cast<uint8_t>(random.next());
    if (random.below(4) == 0) bytes.resize(random.below(bytes.size()) + 1);
    refused += !wire::decode_metadata(bytes).ok();
  }
  CHECK(refused > 1000);
  CHECK(wire::decode_metadata({}).error().code == ec::corrupt_data);
}
