#include "services/view/reconciliation.hpp"

#include "client/rpc/place_questions.hpp"
#include "schema/key_generation.hpp"
#include "services/sql/operators/view_result.hpp"

#include <algorithm>
#include <array>
#include <bit>

namespace pessoa::view {

namespace {

constexpr duration output_check_interval = std::chrono::seconds{2};

std::string generation_suffix(int64_t generation) {
  return generation == 0 ? "" : std::to_string(generation);
}

std::string hash_of(std::string_view value, int64_t generation) {
  const auto hash = std::bit_cast<std::array<char, sizeof(size_t)>>(std::hash<std::string_view>{}(value));
  return std::string{hash.begin(), hash.end()} + generation_suffix(generation);
}

using offsets = std::vector<client::place_found>;

client::pending<offsets> ask_offsets(client::cluster_access& cluster, const client::topic_info& topic,
                                     const client::place_to_find& place) {
  std::vector<client::place_question> questions;
  for (const auto& each : topic.partitions)
    questions.push_back({{topic.name, each.index}, place});
  return cluster.call<offsets>([questions](client::engine& core) { return find_places(core, questions); });
}

routine<topic_start> find_start(client::cluster_access& cluster, std::string topic) {
  PESSOA_AWAIT_TRY(const auto known, find_topic(cluster, topic));
  PESSOA_AWAIT_TRY(const auto starts, ask_offsets(cluster, known.info, client::at_start{}));
  std::pair out{known.info.id, int64_t{0}};
  for (const auto& each : starts)
    out.second += each.offset.value_or(0);
  co_return out;
}

} // namespace

void published_results::note(std::string_view key, std::optional<std::string_view> value,
                             int64_t generation) {
  generation_ = std::max(generation_, generation);
  value ? hashes_.put(key, {}, hash_of(*value, generation)) : hashes_.erase(key);
}

published_results::key_counts published_results::count_keys(view_cache& cache) {
  key_counts out;
  const auto suffix = generation_suffix(generation_);
  hashes_.for_each([&](std::string_view key, std::string_view, std::string_view hash) {
    ++out.all;
    out.without_result += cache.has_result(key) ? 0 : 1;
    out.of_former_generations += hash.substr(sizeof(size_t)) == suffix ? 0 : 1;
  });
  return out;
}

void published_results::find_difference(view_cache& cache, bool rewrites_all) {
  cache.drop_changes();
  hashes_.for_each([&cache](std::string_view key, std::string_view, std::string_view) {
    if (!cache.has_result(key)) cache.add_change(key, std::nullopt);
  });
  cache.for_each_result([&](std::string_view key, std::optional<std::string_view> value) {
    if (rewrites_all || hashes_.find(key) != hash_of(value.value_or(""), generation_))
      cache.add_change(key, value);
  });
}

// A deposed leader could tell an old end, so the one that is stored with the cut counts too.
routine<topic_start> read_output(client::cluster_access& cluster, std::string topic,
                                 published_results& into) {
  PESSOA_AWAIT_TRY(const auto known, find_topic(cluster, topic));
  auto asking_cut = cluster.call<client::table_cuts>(
      [info = known.info](client::engine& core) { return find_cuts(core, {info}); });
  PESSOA_AWAIT_TRY(auto cuts, std::move(asking_cut));
  PESSOA_AWAIT_TRY(const auto ends, ask_offsets(cluster, known.info, client::at_end{}));
  PESSOA_AWAIT_TRY(auto start, find_start(cluster, topic));
  const client::record_visitor note = [&into](const client::received& record) {
    const auto json_nulls = captured_row::header_of(record, captured_row::json_nulls_header);
    const auto encode = [json_nulls](std::string_view value) {
      return sql::view_result{value, json_nulls}.encode();
    };
    if (record.key) into.note(*record.key, record.value.transform(encode), key_generation::of(record));
    return result<void>{};
  };
  for (int32_t index = 0; index < std::ssize(ends); ++index) {
    const auto end = std::max(ends[static_cast<size_t>(index)].offset.value_or(0),
                              client::end_in(cuts[topic].written, index));
    PESSOA_AWAIT_CHECK(read_up_to(cluster, known, index, end, note));
  }
  co_return start;
}

routine<void> await_output_loss(client::cluster_access& cluster, std::string topic, topic_start read_from) {
  for (;;) {
    PESSOA_AWAIT_CHECK(cluster.sleep(output_check_interval));
    PESSOA_AWAIT(const auto now, find_start(cluster, topic));
    if (now ? now->first != read_from.first || now->second > read_from.second
            : now.error().code == ec::unknown_topic)
      co_return result<void>{};
  }
}

} // namespace pessoa::view
