#include "services/query/cluster_supply.hpp"

#include "services/query/key_reader.hpp"

#include <algorithm>
#include <numeric>

namespace pessoa::query {

namespace {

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

client::result<std::vector<int64_t>> cluster_supply::note_ends(const wait_check& check) {
  PESSOA_ASSERT(readers_.empty());
  readers_.resize(query_.topics.size());
  std::vector<int64_t> offsets(readers_.size());
  topic_reader* previous = nullptr;
  for (const auto source : order_sources()) {
    const auto& topic = query_.topics[source].name;
    const bool is_noted = ranges_.contains(topic);
    if (!is_noted && previous != nullptr) PESSOA_CHECK(await_transactions(*previous, check));
    auto& reader = readers_[source];
    PESSOA_TRY(reader, open_to_present_ends(source));
    if (is_noted) {
      PESSOA_CHECK(reader->limit_to(ranges_.at(topic)));
    } else {
      ranges_[topic] = reader->ranges();
      previous = reader.get();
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
  auto by_key = key_reader::open(cluster_, query_.topics[source], *planned.only_key,
                                 planned.is_table ? std::nullopt : std::optional{ranges_.at(planned.topic)});
  if (!by_key) return scan;
  return std::unique_ptr<source_reader>{std::make_unique<key_reader>(std::move(*by_key))};
}

client::result<std::unique_ptr<source_reader>> cluster_supply::open_ahead(size_t source) {
  const auto& planned = query_.plan->sources[source];
  PESSOA_TRY(auto reader, open_to_present_ends(source));
  if (!planned.is_table) PESSOA_CHECK(reader->limit_to(ranges_.at(planned.topic)));
  return std::unique_ptr<source_reader>{std::move(reader)};
}

} // namespace pessoa::query
