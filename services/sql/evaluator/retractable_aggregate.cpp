#include "services/sql/evaluator/retractable_aggregate.hpp"

#include "schema/base/crypto.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

using partial_sums = std::vector<retractable_accumulator::partial_sum>;

constexpr size_t sorted_bytes_max = 1 << 10, digest_bytes = 32;

[[noreturn]] void throw_never_added() { throw data_error{"a value is taken back that was never added"}; }

bool are_tied(std::string_view key, std::string_view other) {
  return key.size() > sorted_bytes_max
         && key.substr(0, sorted_bytes_max) == other.substr(0, sorted_bytes_max);
}

// Returns the entry's new count. Behind the count it has `encoded`.
int64_t count_entry(value_entries& entries, std::string_view key, std::string_view encoded, int64_t sign) {
  auto count = sign;
  if (auto found = entries.find(key)) count += take_integer(*found);
  if (count < 0) throw_never_added();
  if (count == 0) {
    entries.erase(key);
    return count;
  }
  std::string bytes;
  append_integer(bytes, count);
  entries.put(key, bytes.append(encoded));
  return count;
}

value value_at(value_entries& entries, std::string_view key) {
  auto bytes = entries.find(key).value_or("");
  take_integer(bytes);
  return take_value(bytes);
}

bool add_if_it_fits(decimal& total, const decimal& amount) {
  try {
    total = total + amount;
    return true;
  } catch (const data_error&) {
    return false;
  }
}

// A sum that is too large for a while is kept in several parts.
void add_number(partial_sums& sums, const decimal& number, int64_t sign) {
  const auto amount = sign < 0 && number.is_finite() ? -number : number;
  bool is_added = false;
  int64_t count = sign;
  for (auto& each : sums) {
    if (each.total.scale() != number.scale()) continue;
    count += each.count;
    if (is_added || !add_if_it_fits(each.total, amount)) continue;
    each.count += sign;
    is_added = true;
  }
  if (count < 0) throw_never_added();
  if (count == 0)
    std::erase_if(sums, [&number](const auto& each) { return each.total.scale() == number.scale(); });
  else if (!is_added)
    sums.push_back({sign, amount});
}

void add_interval(partial_sums& sums, types::interval_value span, int64_t sign) {
  sums.resize(3);
  sums[0].total = sums[0].total + decimal{span.micros} * decimal{sign};
  sums[1].total = sums[1].total + decimal{span.days * sign};
  sums[2].total = sums[2].total + decimal{span.months * sign};
}

value total_interval(const partial_sums& sums) {
  const auto micros = sums.at(0).total.to_integer();
  if (!micros) throw data_error{"an interval does not fit 64 bits"};
  return make_interval(*micros, make_integer(sums.at(1).total),
                       sums.size() > 2 ? make_integer(sums[2].total) : 0);
}

value total_number(const partial_sums& sums) {
  decimal out;
  for (const auto& each : sums)
    out = out + each.total;
  return out;
}

} // namespace

void retractable_accumulator::encode(std::string& out) const {
  append_integer(out, count);
  append_bytes(out, extreme);
  append_integer(out, std::ssize(sums));
  for (const auto& each : sums) {
    append_integer(out, each.count);
    append_value(out, each.total);
  }
}

retractable_accumulator retractable_accumulator::take(std::string_view& in) {
  retractable_accumulator out;
  out.count = take_integer(in);
  out.extreme = take_view(in);
  for (auto left = take_integer(in); left > 0; --left)
    out.sums.push_back({take_integer(in), std::get<decimal>(take_value(in))});
  return out;
}

// -- inputs ---

bool retractable_aggregate::finds_extreme() const {
  using enum aggregate::function;
  return of_.function_ == min || of_.function_ == max || of_.function_ == any;
}

std::string retractable_aggregate::key_prefix() const {
  std::string out;
  append_integer(out, static_cast<int64_t>(index_));
  return out;
}

std::string retractable_aggregate::distinct_key(const std::string& input) const {
  auto key = key_prefix().append(input, 0, sorted_bytes_max);
  if (input.size() > sorted_bytes_max) key += digest_of(digest_kind::sha256, input);
  return key;
}

// In the order of aggregate::is_better(). Each spelling has its own entry, so that the result is spelt as a present row is.
std::string retractable_aggregate::extreme_key(const value& input, std::string_view encoded) const {
  auto key = key_prefix();
  const auto begin = key.size();
  const bool is_max = of_.function_ == aggregate::function::max;
  if (of_.function_ == aggregate::function::any)
    key += '\0';
  else if (is_typed(of_.argument_.of))
    append_sortable(key, input);
  else if (of_.skips_empty_text() && is_empty_text(input))
    key += '\0';
  else
    append_sortable(key, of_.sort_key_of(input));
  key.resize(std::min(key.size(), sorted_bytes_max));
  if (is_max) invert_bytes(key, begin);
  if (encoded.size() < digest_bytes) return key.append(encoded);
  return key + digest_of(digest_kind::sha256, encoded);
}

void retractable_aggregate::append_input(std::string& out, const value& input) const {
  if (!has_entries()) return append_value(out, input);
  if (is_null(input)) return append_bytes(out, {});
  if (of_.keeps_inputs_) return append_bytes(out, key_prefix() + std::get<std::string>(input));
  if (of_.is_distinct_) return append_bytes(out, distinct_key(std::get<std::string>(input)));
  std::string encoded;
  append_value(encoded, input);
  append_bytes(out, extreme_key(input, encoded));
  append_bytes(out, encoded);
}

// -- state ---

void retractable_aggregate::apply(retractable_accumulator& state, std::string_view& inputs, int64_t sign,
                                  value_entries& entries) const {
  if (has_entries()) {
    const auto key = take_view(inputs);
    if (key.empty()) return;
    if (finds_extreme()) return apply_to_extreme(state, key, take_view(inputs), sign, entries);
    if (count_entry(entries, key, {}, sign) == (sign > 0 ? 1 : 0)) state.count += sign;
    return;
  }
  const auto input = take_value(inputs);
  if (is_null(input)) return;
  state.count += sign;
  if (state.count < 0) throw_never_added();
  if (of_.function_ == aggregate::function::count) return;
  if (sums_intervals())
    add_interval(state.sums, std::get<types::interval_value>(input), sign);
  else
    add_number(state.sums, std::get<decimal>(input), sign);
}

void retractable_aggregate::apply_to_extreme(retractable_accumulator& state, std::string_view key,
                                             std::string_view encoded, int64_t sign,
                                             value_entries& entries) const {
  state.count += sign;
  const auto count = count_entry(entries, key, encoded, sign);
  if (sign > 0 && count == 1 && (state.extreme.empty() || precedes(key, state.extreme, entries)))
    state.extreme = key;
  else if (count == 0 && key == state.extreme)
    state.extreme = state.count == 0 ? std::string{} : seek_extreme(key, entries);
}

bool retractable_aggregate::precedes(std::string_view key, std::string_view other,
                                     value_entries& entries) const {
  return are_tied(key, other) ? of_.is_better(value_at(entries, key), value_at(entries, other)) : key < other;
}

// No entry lies before the one that has gone, but for those that were tied with it.
std::string retractable_aggregate::seek_extreme(std::string_view gone, value_entries& entries) const {
  auto best = entries.first_key(key_prefix(), gone.substr(0, sorted_bytes_max));
  if (!best) throw_never_added();
  for (auto last = *best; last.size() > sorted_bytes_max;) {
    const auto next = entries.first_key(std::string_view{last}.substr(0, sorted_bytes_max), last + '\0');
    if (!next) break;
    last = *next;
    if (precedes(last, *best, entries)) best = last;
  }
  return std::move(*best);
}

accumulator retractable_aggregate::present(const retractable_accumulator& state,
                                           value_entries& entries) const {
  accumulator out{.count = state.count};
  if (of_.keeps_inputs_) {
    const auto prefix = key_prefix();
    for (auto key = entries.first_key(prefix, {}); key; key = entries.first_key(prefix, *key + '\0')) {
      auto count = entries.find(*key).value();
      out.inputs.emplace_back(key->substr(prefix.size()), take_integer(count));
    }
    return out;
  }
  if (state.count == 0 || of_.function_ == aggregate::function::count) return out;
  out.total = finds_extreme()    ? value_at(entries, state.extreme)
              : sums_intervals() ? total_interval(state.sums)
                                 : total_number(state.sums);
  return out;
}

} // namespace pessoa::sql
