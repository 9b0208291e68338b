// Snapshots of the image: whatever records have led to it, its summary leads to an equal one.
#include "tests/protocol/metadata_fixture.hpp"

#include <set>

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

// Draws records of every kind. Many contradict the image, which refuses them.
struct any_records : metadata_fixture {
  uint64_t draw(uint64_t below) { return random.below(below); }
  int32_t small(uint64_t below) { return static_cast<int32_t>(draw(below)); }
  node_id any_node() { return node_id{1 + small(5)}; }
  topic_id any_topic() { return topic_id{raw_id(static_cast<uint8_t>(1 + draw(250)))}; }
  topic_id known_topic() {
    if (image.topics().empty() || draw(20) == 0) return any_topic();
    return std::next(image.topics().begin(), static_cast<ptrdiff_t>(draw(image.topics().size())))->first;
  }
  std::vector<node_id> some_nodes(uint64_t least) {
    std::set<node_id> chosen;
    for (uint64_t i = 0, n = least + draw(3); i < n; ++i)
      chosen.insert(any_node());
    return {chosen.begin(), chosen.end()};
  }
  std::vector<partition_assignment> some_partitions() {
    std::vector<partition_assignment> out(1 + draw(4));
    for (auto& one : out)
      one.replicas = some_nodes(1);
    return out;
  }
  std::map<std::string, std::string> some_config() {
    std::map<std::string, std::string> out;
    if (draw(2) == 0) out["min.insync.replicas"] = std::to_string(1 + draw(3));
    if (draw(2) == 0) out["retention.ms"] = std::to_string(draw(1000));
    return out;
  }
  partition_changed any_change() {
    partition_changed r{known_topic(), partition_id{small(3)}};
    auto* topic = image.find(r.topic);
    if (topic == nullptr || static_cast<size_t>(r.partition.value()) >= topic->partitions.size()) return r;
    auto& now = topic->partitions[static_cast<size_t>(r.partition.value())];
    r.replicas = now.replicas;
    for (auto node : now.replicas)
      (draw(3) == 0 ? r.eligible : r.isr).push_back(node);
    if (!r.eligible.empty() && draw(2) == 0) r.suspect = {r.eligible.front()};
    if (draw(2) == 0) r.stale = r.suspect;
    if (!r.isr.empty() && draw(4) != 0) r.leader = r.isr.front();
    r.epoch = leader_epoch{now.epoch.value() + 1};
    if (draw(3) != 0) { // else of format version 1
      r.min_in_sync = static_cast<int16_t>(1 + draw(r.replicas.size()));
      r.partition_epoch = now.partition_epoch + 1;
    }
    if (draw(4) == 0) r.adding = {any_node()};
    if (draw(4) == 0) r.removing = {r.replicas.back()};
    if (draw(4) == 0) {
      r.target = some_nodes(1);
      r.reason = move_reason::request;
    }
    r.pinned = draw(4) == 0;
    return r;
  }
  voters_changed any_voters() {
    voters_changed r;
    for (auto node : some_nodes(1))
      r.voters.push_back({node, directory_id{raw_id(static_cast<uint8_t>(100 + node.value()))}});
    if (draw(2) == 0) r.leaving = r.voters;
    return r;
  }
  access_changed any_access() {
    auto rule = [&] {
      return access_rule{"User:u" + std::to_string(draw(3)), resource_kind::topic,
                         "t" + std::to_string(draw(3))};
    };
    const auto action = static_cast<user_change::action>(draw(4));
    return {{{"u" + std::to_string(draw(3)), action, draw(2) == 0}},
            {rule()},
            {rule()},
            {{{"u" + std::to_string(draw(3)), ""}, static_cast<double>(draw(3))}},
            draw(2) == 0 ? security_mode::none : security_mode::permissive};
  }
  hold_changed any_hold() {
    hold_changed r{metadata_index{small(3)}, small(9), {known_topic()}, {known_topic()}, draw(4) == 0};
    if (const auto found = image.holds().find(r.hold); r.ended && found != image.holds().end())
      r.released.assign(found->second.topics.begin(), found->second.topics.end());
    return r;
  }
  incarnation life_of(node_id node) {
    auto* known = image.find_node(node);
    return known == nullptr ? incarnation{0} : known->life;
  }

  metadata_record any() {
    auto node = any_node();
    switch (draw(33)) {
    case 0:
      return cluster_created{cluster_id{raw_id(9)}, "test", small(6)};
    case 1:
      return node_record(node.value());
    case 2:
      return topic_created{any_topic(),       "t" + std::to_string(draw(30)),           3, some_config(),
                           some_partitions(), {draw(3), draw(2) == 0, {}, draw(4) != 0}};
    case 3:
      return topic_deleted{known_topic()};
    case 4:
      return topic_config_changed{known_topic(), some_config()};
    case 5:
      return partitions_added{known_topic(), some_partitions()};
    case 6:
      return producer_ids_allocated{node, producer_id{small(100) + image.next_producer_id().value()}};
    case 7:
      return feature_level_raised{image.feature_level() + small(2)};
    case 8:
      return term_began{node, draw(100)};
    case 9:
      return node_fenced{node, life_of(node), draw(2) == 0};
    case 10:
      return node_unfenced{node, life_of(node)};
    case 11:
      return node_id_reserved{node_id{image.next_node_id().value() + small(2)}};
    case 12:
      return any_voters();
    case 13:
      return cluster_recovered{{draw(2) == 0 ? node : node_id{99}}, draw(2) == 0};
    case 14:
      return node_marked{node, {draw(2) == 0, draw(2) == 0, draw(2) == 0}};
    case 15:
      return records_lost{
          {known_topic(), partition_id{small(3)}}, offset{small(5)}, offset{5 + small(5)}, node};
    case 16:
      return losses_acknowledged{};
    case 17:
      return topic_replicas_changed{known_topic(), static_cast<int16_t>(1 + draw(5))};
    case 18:
      return moves_configured{draw(2) == 0, 1 + draw(1000)};
    case 19: // beyond any_node(), so that it gets no replicas and can be removed
      return node_record(std::max(6, image.next_node_id().value()));
    case 20:
      return node_removed{node_id{std::max(6, image.next_node_id().value() - 1)}};
    case 21:
      return topic_restored{known_topic()};
    case 22:
      return any_access();
    case 23:
      return any_hold();
    case 24:
      return bucket_chosen{archive_id{raw_id(1 + small(2))}, "/bucket", archive_id{raw_id(1)}, draw(2) == 0,
                           draw(2) == 0};
    case 25:
      return origins_changed{known_topic(),
                             {{any_topic(), cut_id{raw_id(1)}, {offset{small(9)}}, {offset{0}}}}};
    case 26:
      return partition_resumed{{known_topic(), partition_id{small(2)}},
                               {small(9), offset{0}, offset{small(9)}}};
    case 27:
      return columns_published{known_topic(), {"query", "", std::string(draw(3), 'x')}};
    case 28:
      return partitions_changed{{{{known_topic(), partition_id{small(2)}}, {-1, true, draw(4), draw(2)}}}};
    case 29:
      return moved_for_load{{known_topic(), partition_id{0}}, node, any_node()};
    case 30:
      return draw(2) == 0 ? ownership_changed{known_topic(), {"source shop", draw(2) == 0, true}}
                          : ownership_changed{known_topic(), {"", false, draw(2) == 0}};
    case 31:
      return compaction_requested{known_topic(), {1 + small(3), {{offset{0}, offset{small(9)}}}}};
    default:
      return any_change();
    }
  }
};

} // namespace

TEST_CASE_METHOD(any_records, "metadata: an image restored from its summary is equal, and stays so",
                 "[protocol][metadata][snapshot]") {
  auto seed = GENERATE(range(1, 31));
  INFO("seed " << seed);
  random = seeded_random{static_cast<uint64_t>(seed)};
  metadata_image twin;
  std::map<size_t, int> taken;
  for (int i = 0; i < 4000 || (i < 40'000 && taken.size() < std::variant_size_v<metadata_record>); ++i) {
    auto record = any();
    auto index = image.last() + 1;
    bool fits = image.apply(record, index).ok();
    REQUIRE(twin.apply(record, index).ok() == fits);
    if (!fits) continue;
    ++taken[record.index()];
    if (draw(20) != 0) continue;
    auto restored = metadata_image::restored(image.summary(), image.last());
    INFO("after record " << image.last() << ": " << (restored ? "" : to_string(restored.error())));
    REQUIRE(restored.ok());
    REQUIRE(*restored == image);
    REQUIRE(restored->digest() == image.digest());
    twin = std::move(*restored);
  }
  for (size_t kind = 0; kind < std::variant_size_v<metadata_record>; ++kind) {
    CAPTURE(kind);
    CHECK(taken.contains(kind));
  }
  CHECK(twin == image);
}

TEST_CASE_METHOD(metadata_fixture, "metadata: a summary that contradicts itself is refused",
                 "[protocol][metadata][snapshot]") {
  form(2);
  create("orders", 2);
  auto summary = image.summary();
  CHECK(metadata_image::restored({}, metadata_index{3}).error().code == ec::corrupt_data);
  CHECK(metadata_image::restored(summary, metadata_index{-1}).error().code == ec::corrupt_data);
  std::swap(summary.front(), summary.back());
  CHECK(metadata_image::restored(summary, image.last()).error().code == ec::corrupt_data);
}

// An interrupted deletion is finished by the next start, which may read no record of it any more.
TEST_CASE_METHOD(metadata_fixture, "metadata: a deleted topic is remembered, and only that",
                 "[protocol][metadata][snapshot]") {
  form();
  auto id = create("orders").id;
  CHECK_FALSE(image.was_deleted(id));
  must(topic_deleted{id});
  CHECK(metadata_image::restored(image.summary(), image.last()).value().was_deleted(id));
  CHECK_FALSE(image.was_deleted(topic_id{raw_id(77)}));
}
