#include "services/view/reconciliation.hpp"

#include "client/rpc/place_questions.hpp"

namespace pessoa::view {

void published_results::note(std::string_view key, std::optional<std::string_view> value) {
  if (value)
    hashes_.insert_or_assign(std::string{key}, std::hash<std::string_view>{}(*value));
  else
    hashes_.erase(std::string{key});
}

result_changes published_results::difference_to(const view_cache& cache) && {
  result_changes out;
  cache.for_each_result([&](const std::string& key, const std::optional<std::string>& value) {
    const auto former = hashes_.extract(key);
    if (!former || former.mapped() != std::hash<std::string_view>{}(value.value_or("")))
      out.emplace(key, value);
  });
  for (const auto& [key, hash] : hashes_)
    out.emplace(key, std::nullopt);
  return out;
}

// A deposed leader could tell an old end, so the one that is stored with the cut counts too.
routine<published_results> read_output(client::cluster_access& cluster, std::string topic) {
  PESSOA_AWAIT_TRY(const auto known, find_topic(cluster, topic));
  std::vector<client::place_question> questions;
  for (const auto& each : known.info.partitions)
    questions.push_back({{topic, each.index}, client::at_end{}});
  auto asking_cut = cluster.call<client::table_cuts>(
      [info = known.info](client::engine& core) { return find_cuts(core, {info}); });
  auto asking_ends = cluster.call<std::vector<client::place_found>>(
      [questions](client::engine& core) { return find_places(core, questions); });
  PESSOA_AWAIT_TRY(auto cuts, std::move(asking_cut));
  PESSOA_AWAIT_TRY(const auto ends, std::move(asking_ends));
  published_results out;
  const client::record_visitor note = [&out](const client::received& record) {
    if (record.key) out.note(*record.key, record.value);
    return result<void>{};
  };
  for (int32_t index = 0; index < std::ssize(ends); ++index) {
    const auto end = std::max(ends[static_cast<size_t>(index)].offset.value_or(0),
                              client::end_in(cuts[topic].written, index));
    PESSOA_AWAIT_CHECK(read_up_to(cluster, known, index, end, note));
  }
  co_return out;
}

} // namespace pessoa::view
