#include "services/sql/operators/view.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/values/data_error.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

template <class Versions>
int64_t weight_of(const Versions& results) {
  int64_t out = 0;
  for (const auto& [result, weight] : results)
    out += weight;
  return out;
}

} // namespace

view::view(const plan& of, memory_budget& memory, operator_hooks hooks, bool skips_failures,
           result_encoder encode)
    : plan_(of), skips_failures_(skips_failures), encode_(std::move(encode)),
      memory_(memory.open("the results", "select fewer columns, filter with WHERE")),
      operators_(of, memory, with_failures(std::move(hooks)),
                 [this](values result, int64_t weight) { take(std::move(result), weight); }) {
  PESSOA_ASSERT(!of.ends && of.tree->results.size() > of.columns.size());
}

operator_hooks view::with_failures(operator_hooks hooks) {
  hooks.on_failure = [this](const row_failure& failure, int64_t weight) { count_failure(failure, weight); };
  return hooks;
}

void view::count_failure(const row_failure& failure, int64_t weight) {
  const auto [at, is_new] = failures_.try_emplace(failure);
  const auto bytes = tree_node_bytes + sizeof *at + failure.subject.size() + failure.reason.size();
  at->second += weight;
  PESSOA_ASSERT(at->second >= 0, failure.subject, failure.reason);
  memory_.resize(is_new ? 0 : bytes, at->second == 0 ? 0 : bytes);
  if (at->second == 0) failures_.erase(at);
}

void view::encode(std::string& usual_key, std::string& full_key, std::string& value) const {
  if (encode_.key) {
    usual_key = encode_.key(usual_key);
    full_key = encode_.key(full_key);
  }
  if (encode_.value) value = encode_.value(std::move(value));
  if (full_key.size() > encode_.key_bytes_max)
    throw data_error{joined("its key has more than ", encode_.key_bytes_max, " bytes")};
  if (full_key.size() + value.size() > encode_.bytes_max)
    throw data_error{joined("its ", full_key.size() + value.size(), " bytes exceed ", encode_.limit_name)};
}

void view::take(values result, int64_t weight) {
  const auto& usual = result[plan_.columns.size()];
  if (is_null(usual)) return count_failure({"a result", "its _key is NULL", false}, weight);
  const auto key_text = to_text(result.back());
  auto usual_key = to_text(usual), full_key = key_text;
  auto value = to_json_object(plan_, std::move(result));
  try {
    encode(usual_key, full_key, value);
  } catch (const data_error& why) {
    return count_failure({"the result with the key " + describe(key_text), why.what(), false}, weight);
  }
  const auto [slot, is_new_group] = groups_.insert(usual_key);
  auto& group = groups_[slot];
  if (is_new_group) memory_.grow(groups_.bytes_for(usual_key));
  if (group.changed.empty()) changed_.push_back(slot);
  group.changed.insert(full_key);
  auto& results = group.results[full_key];
  const bool was_doubled = weight_of(results) > 1;
  const auto [at, is_new] = results.try_emplace(std::move(value));
  const auto bytes =
      2 * (tree_node_bytes + sizeof *at) + sizeof(versions) + full_key.size() + at->first.size();
  at->second += weight;
  PESSOA_ASSERT(at->second >= 0, usual_key, at->first);
  memory_.resize(is_new ? 0 : bytes, at->second == 0 ? 0 : bytes);
  if (at->second == 0) results.erase(at);
  if ((weight_of(results) > 1) != was_doubled)
    count_failure({"the key " + describe(key_text), "several results have it", false}, was_doubled ? -1 : 1);
  if (results.empty()) group.results.erase(full_key);
}

void view::step(int64_t now_micros, const publisher& publish) {
  now_micros_ = std::max(now_micros_, now_micros);
  operators_.set_clock(now_micros_);
  operators_.step();
  if (!failures_.empty() && !skips_failures_) return;
  for (const auto slot : std::exchange(changed_, {})) {
    publish_group(groups_.key(slot), groups_[slot], publish);
    if (!groups_[slot].results.empty()) continue;
    memory_.shrink(groups_.bytes_for(groups_.key(slot)));
    groups_.erase(slot);
  }
}

void view::publish_group(const std::string& usual_key, key_group& group, const publisher& publish) {
  const bool has_several = group.results.size() > 1;
  if (std::exchange(group.had_several, has_several) != has_several)
    for (const auto& [full_key, results] : group.results)
      group.changed.insert(full_key);
  for (const auto& full_key : std::exchange(group.changed, {})) {
    const auto found = group.results.find(full_key);
    if (full_key != usual_key)
      publish_key(full_key, has_several && found != group.results.end() ? &found->second : nullptr, publish);
  }
  publish_key(usual_key, group.results.size() == 1 ? &group.results.begin()->second : nullptr, publish);
}

void view::publish_key(const std::string& key, const versions* results, const publisher& publish) {
  const auto entry_bytes = tree_node_bytes + 2 * sizeof key + key.size();
  if (results == nullptr || weight_of(*results) > 1) {
    const auto former = published_.extract(key);
    if (!former) return;
    memory_.shrink(entry_bytes + former.mapped().size());
    return publish(key, std::nullopt);
  }
  const auto& result = results->begin()->first;
  const auto [at, is_new] = published_.try_emplace(key);
  if (!is_new && at->second == result) return;
  memory_.resize(at->second.size(), result.size() + (is_new ? entry_bytes : 0));
  publish(key, at->second = result);
}

void view::for_each_result(const publisher& visit) const {
  for (const auto& [key, value] : published_)
    visit(key, value);
}

} // namespace pessoa::sql
