#include "services/sql/operators/view.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/operators/view_result.hpp"
#include "services/sql/values/data_error.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// The values that results have under one key. In between there can be several, and only a single one is ever read. So it keeps
// their weight and their exclusive or, from which a retraction takes its value out again.
struct key_results {
  int64_t weight = 0, size = 0;
  std::string bytes = {}; // without zeros at the end

  static key_results decode(std::string_view in) {
    if (in.empty()) return {};
    return {take_integer(in), take_integer(in), std::string{in}};
  }

  [[nodiscard]] std::string encode() const {
    std::string out;
    append_integer(out, weight);
    append_integer(out, size);
    return out += bytes;
  }

  void add(std::string_view value, int64_t count) {
    weight += count;
    if (count % 2 != 0) {
      size ^= std::ssize(value);
      bytes.resize(std::max(bytes.size(), value.size()));
      std::ranges::transform(value, bytes, bytes.begin(), std::bit_xor<char>{});
      bytes.resize(bytes.find_last_not_of('\0') + 1);
    }
    PESSOA_ASSERT(weight > 0 || (weight == 0 && size == 0 && bytes.empty()), weight, size);
  }

  // None unless there is exactly one.
  std::optional<std::string> single() && {
    if (weight != 1) return std::nullopt;
    PESSOA_ASSERT(size >= std::ssize(bytes), size, bytes.size());
    bytes.resize(static_cast<size_t>(size));
    return std::move(bytes);
  }
};

// The header of a result, from those of its sources, which it removes from the row. A sink ignores one that is no array too.
std::string take_json_nulls(const tree_plan& of, values& result) {
  values names;
  for (const auto& passed : of.json_nulls | std::views::reverse) {
    const auto header = to_text(result.back());
    result.pop_back();
    try {
      for (const auto& column : header.starts_with('[') ? elements_of(header) : values{})
        for (auto [at, end] = passed.equal_range(to_text(column)); at != end; ++at)
          names.emplace_back(at->second);
    } catch (const data_error&) {
      continue;
    }
  }
  return names.empty() ? std::string{} : array_of(names);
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
  const auto json_nulls = take_json_nulls(*plan_.tree, result);
  const auto& usual = result[plan_.columns.size()];
  if (is_null(usual)) return count_failure({"a result", "its _key is NULL", false}, weight);
  const auto key_text = to_text(result.back());
  auto usual_key = to_text(usual), full_key = key_text;
  std::string value;
  try {
    value = to_record_value(plan_, std::move(result));
    encode(usual_key, full_key, value);
  } catch (const data_error& why) {
    return count_failure({"the result with the key " + describe(key_text), why.what(), false}, weight);
  }
  if (!json_nulls.empty()) value = view_result{value, json_nulls}.encode();
  const auto item = full_key == usual_key ? std::string_view{} : std::string_view{full_key};
  auto stored = key_results::decode(results_.find(usual_key, item).value_or(""));
  const auto before = stored.weight;
  stored.add(value, weight);
  stored.weight == 0 ? results_.erase(usual_key, item) : results_.put(usual_key, item, stored.encode());
  changed_.put(usual_key, item, {});
  if (!item.empty() && (before == 0 || stored.weight == 0)) mark_first_results(usual_key);
  if ((stored.weight > 1) != (before > 1))
    count_failure({"the key " + describe(key_text), "several results have it", false}, before > 1 ? -1 : 1);
}

// A result changes its key when it gets a neighbour, or loses the last one.
void view::mark_first_results(std::string_view usual_key) {
  int count = 0;
  results_.scan(usual_key, {}, [&](std::string_view full_key, std::string_view) {
    changed_.put(usual_key, full_key, {});
    return ++count < 2;
  });
}

void view::step(int64_t now_micros, const publisher& publish) {
  now_micros_ = std::max(now_micros_, now_micros);
  operators_.set_clock(now_micros_);
  operators_.step();
  if (!failures_.empty() && !skips_failures_) return;
  changed_.for_each([&](std::string_view usual_key, std::string_view full_key, std::string_view) {
    publish_result(usual_key, full_key, publish);
  });
  changed_.clear();
}

// A result has its usual key, unless others have that too.
void view::publish_result(std::string_view usual_key, std::string_view full_key, const publisher& publish) {
  const auto find = [&] {
    return key_results::decode(results_.find(usual_key, full_key).value_or("")).single();
  };
  if (full_key.empty()) return publish_key(usual_key, find(), publish);
  int count = 0;
  std::optional<std::string> only;
  results_.scan(usual_key, {}, [&](std::string_view, std::string_view stored) {
    only = ++count == 1 ? key_results::decode(stored).single() : std::nullopt;
    return count < 2;
  });
  publish_key(full_key, count > 1 ? find() : std::nullopt, publish);
  publish_key(usual_key, only, publish);
}

void view::publish_key(std::string_view key, const std::optional<std::string>& value,
                       const publisher& publish) {
  if (published_.find(key) == value) return;
  value ? published_.put(key, {}, *value) : published_.erase(key);
  publish(key, value);
}

void view::save(const state_writer& write) {
  std::string bytes;
  append_integer(bytes, now_micros_);
  for (const auto& [failure, weight] : failures_) {
    append_bytes(bytes, failure.subject);
    append_bytes(bytes, failure.reason);
    append_integer(bytes, failure.is_record ? 1 : 0);
    append_integer(bytes, weight);
  }
  write(bytes);
  for (auto* each : own_tables_)
    each->save(write);
}

void view::load(const state_reader& read) {
  auto bytes = read();
  now_micros_ = take_integer(bytes);
  while (!bytes.empty()) {
    const row_failure failure{std::string{take_view(bytes)}, std::string{take_view(bytes)},
                              take_integer(bytes) != 0};
    count_failure(failure, take_integer(bytes));
  }
  for (auto* each : own_tables_)
    each->load(read);
}

void view::for_each_result(const publisher& visit) {
  published_.for_each(
      [&visit](std::string_view key, std::string_view, std::string_view value) { visit(key, value); });
}

} // namespace pessoa::sql
