#include "client/core/split_keys.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

namespace pessoa::client {

error split_key_error(const std::vector<std::string>& topics, std::optional<std::string_view> key,
                      const key_places& places) {
  PESSOA_ASSERT(places.is_split() && !topics.empty(), places.first, places.other);
  std::string names;
  for (const auto& each : topics)
    names += (names.empty() ? "" : " and ") + each;
  error why{ec::invalid_record,
            joined(key ? "the key " + pessoa::quoted(*key) : "a key", " of ",
                   topics.size() > 1 ? "topics " : "topic ", names, " is in partitions ",
                   std::min(places.first, places.other), " and ", std::max(places.first, places.other),
                   ", so its records have no order")};
  why.hint =
      joined("let all producers use one partitioner, and read a copy that has each key in one partition: ",
             command_for("topic copy", topics.front()), " NEW",
             topics.size() > 1 ? ", and likewise the others" : "");
  return why;
}

split_keys::split_keys(std::vector<std::string> topics, int32_t partitions, size_t keys_max)
    : topics_(std::move(topics)), partitions_(partitions), keys_max_(keys_max), is_settled_(partitions == 1) {
  PESSOA_ASSERT(partitions > 0 && keys_max > 0, partitions, keys_max);
}

result<void> split_keys::use(std::string_view key, int32_t partition, bool is_value) {
  has_uses_ = true;
  if (partitions_ == 1 && partition == 0 && is_settled_) return {};
  return add(key, partition, is_value, true);
}

result<void> split_keys::see(std::string_view key, int32_t partition, bool is_value) {
  surveyed_ = surveyed_.fitting(as_bytes(key), partition_id{partition}, partitions_);
  return add(key, partition, is_value, false);
}

void split_keys::end_round() { is_settled_ = !has_strays_ && !surveyed_.has_several(); }

void split_keys::set_partitions(int32_t count) {
  if (std::exchange(partitions_, count) == count) return;
  has_strays_ = true;
  is_settled_ = false;
}

result<void> split_keys::add(std::string_view key, int32_t partition, bool is_value, bool is_used) {
  const auto fitting = usual_.fitting(as_bytes(key), partition_id{partition}, partitions_);
  has_strays_ = has_strays_ || fitting.empty();
  if (!has_strays_) usual_ = fitting;
  is_settled_ = is_settled_ && !has_strays_;
  // An empty key fits anywhere.
  if (is_settled_ && !key.empty()) return {};
  auto* known = find_or_sample(std::hash<std::string_view>{}(key), fitting.empty() ? strays_ : placed_);
  if (known == nullptr) return {};
  known->places.add(partition, is_value);
  known->is_used = known->is_used || is_used;
  if (known->is_used && known->places.is_split()) return split_key_error(topics_, key, known->places);
  return {};
}

split_keys::sampled_key* split_keys::find_or_sample(size_t hash, sample& into) {
  for (auto* each : {&placed_, &strays_})
    if (const auto found = each->find(hash); found != each->end()) return &found->second;
  if (into.size() == keys_max_) {
    if (hash > into.rbegin()->first) return nullptr;
    into.erase(std::prev(into.end()));
  }
  return &into[hash];
}

} // namespace pessoa::client
