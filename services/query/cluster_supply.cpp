#include "services/query/cluster_supply.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_ownership.hpp"
#include "services/query/key_reader.hpp"

#include <algorithm>
#include <numeric>
#include <thread>

namespace pessoa::query {

namespace {

using namespace std::chrono_literals;

constexpr auto cut_wait_max = 10s, silent_cut_wait_max = 1s;
constexpr auto cut_poll_interval = 100ms;

// An open transaction may still write the rows that its records refer to.
client::result<void> await_transactions(topic_reader& reader, const record_supply::wait_check& check) {
  for (;;) {
    PESSOA_TRY(const bool is_stable, reader.are_ends_stable());
    if (is_stable) return {};
    PESSOA_CHECK(check());
  }
}

} // namespace

client::result<std::unique_ptr<topic_reader>> cluster_supply::open_to_present_ends(size_t source) const {
  PESSOA_TRY(auto reader, topic_reader::open(cluster_, query_.topics[source], fetch_bytes_, say_));
  PESSOA_CHECK(reader.note_ends());
  return std::make_unique<topic_reader>(std::move(reader));
}

// Streams come first, so that their records find the rows that were written before them. A topic that is read in both
// ways stands between the streams and the tables.
std::vector<size_t> cluster_supply::order_sources() const {
  const auto& sources = query_.plan->sources;
  std::set<std::string> streams, tables;
  for (const auto& each : sources)
    (each.is_table ? tables : streams).insert(each.topic);
  std::vector<size_t> order(sources.size());
  std::ranges::iota(order, size_t{0});
  std::ranges::stable_sort(order, {}, [&](size_t source) {
    return std::pair{tables.contains(sources[source].topic), !streams.contains(sources[source].topic)};
  });
  return order;
}

// Error also: leader_not_available, while a table has no cut, or lacks its records.
client::result<void> cluster_supply::open_at_cuts(const std::string& owner) {
  auto tables = query_.topics;
  std::erase_if(tables, [&owner](const auto& each) { return each.owner != owner; });
  PESSOA_TRY(auto cuts, find_cuts(cluster_, tables));
  for (size_t source = 0; source < readers_.size(); ++source) {
    const auto& topic = query_.topics[source];
    if (topic.owner != owner) continue;
    const auto cut = cuts.find(topic.name);
    bool is_missing = cut != cuts.end() && !cut->second.exists;
    if (cut == cuts.end()) {
      PESSOA_TRY(const auto reader, open_to_present_ends(source));
      is_missing = client::awaits_first_snapshot(
          topic,
          std::ranges::all_of(reader->ranges(), [](const auto& each) { return each.second.end == 0; }));
    }
    if (is_missing)
      return client::with_remedy(
          ec::leader_not_available,
          client::describe_missing_cut(topic, cut == cuts.end() ? client::table_cut{} : cut->second),
          "wait for its end, which 'pessoa connect status' shows; if " + owner
              + " is no longer in use, run: " + hand_over_command(topic.name, ""));
    if (cut == cuts.end()) continue;
    PESSOA_TRY(auto reader, topic_reader::open_at_cut(cluster_, topic, cut->second, fetch_bytes_, say_));
    readers_[source] = std::make_unique<topic_reader>(std::move(reader));
  }
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  std::chrono::milliseconds age{};
  for (const auto& [name, cut] : cuts)
    if (cut.outdated_since_ms)
      age = std::max(age, std::chrono::milliseconds{now / 1ms - *cut.outdated_since_ms});
  if (age >= 1s)
    say_(joined("the tables of ", owner, " are read as they were ", age / 1s,
                " s ago, because it has not finished a snapshot or a large transaction"));
  cuts_.merge(cuts);
  return {};
}

client::result<void> cluster_supply::await_cuts(const std::string& owner, const wait_check& check) {
  const auto began = std::chrono::steady_clock::now();
  for (bool has_said = false;; std::this_thread::sleep_for(cut_poll_interval)) {
    auto opened = open_at_cuts(owner);
    const auto waited = std::chrono::steady_clock::now() - began;
    if (opened || opened.error().code != ec::leader_not_available || waited >= cut_wait_max) return opened;
    if (waited >= silent_cut_wait_max && !std::exchange(has_said, true))
      say_("waiting: " + opened.error().message);
    PESSOA_CHECK(check());
  }
}

client::result<std::vector<int64_t>> cluster_supply::note_ends(const wait_check& check) {
  PESSOA_ASSERT(readers_.empty());
  readers_.resize(query_.topics.size());
  std::vector<int64_t> offsets(readers_.size());
  topic_reader* previous = nullptr;
  std::set<std::string> owners{""};
  for (const auto source : order_sources()) {
    const auto& topic = query_.topics[source].name;
    const bool is_noted = ranges_.contains(topic);
    if (!is_noted && previous != nullptr) PESSOA_CHECK(await_transactions(*previous, check));
    if (const auto& owner = query_.topics[source].owner; owners.insert(owner).second)
      PESSOA_CHECK(await_cuts(owner, check));
    auto& reader = readers_[source];
    if (cuts_.contains(topic)) {
      ranges_[topic] = reader->ranges();
      previous = nullptr;
    } else {
      PESSOA_TRY(reader, open_to_present_ends(source));
      if (is_noted) PESSOA_CHECK(reader->limit_to(ranges_.at(topic)));
      if (!is_noted) previous = reader.get();
      ranges_.try_emplace(topic, reader->ranges());
    }
    offsets[source] = reader->progress().wanted;
  }
  return offsets;
}

client::result<std::unique_ptr<source_reader>> cluster_supply::open(size_t source) {
  std::unique_ptr<source_reader> scan = std::move(readers_.at(source));
  PESSOA_ASSERT(scan != nullptr, source);
  const auto& planned = query_.plan->sources[source];
  if (!planned.only_key || query_.decoding.parts.keys) return scan;
  // Compaction may replace a table's row with one beyond the ends.
  const bool is_at_cut = cuts_.contains(planned.topic);
  auto by_key = key_reader::open(cluster_, query_.topics[source], *planned.only_key,
                                 planned.is_table && !is_at_cut ? std::nullopt
                                                                : std::optional{ranges_.at(planned.topic)});
  if (!by_key || (is_at_cut && !by_key->has_last_version())) return scan;
  return std::unique_ptr<source_reader>{std::make_unique<key_reader>(std::move(*by_key))};
}

client::result<std::unique_ptr<source_reader>> cluster_supply::open_ahead(size_t source) {
  const auto& planned = query_.plan->sources[source];
  PESSOA_TRY(auto reader, open_to_present_ends(source));
  if (!planned.is_table) PESSOA_CHECK(reader->limit_to(ranges_.at(planned.topic)));
  return std::unique_ptr<source_reader>{std::move(reader)};
}

} // namespace pessoa::query
