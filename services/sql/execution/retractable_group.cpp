#include "services/sql/execution/retractable_group.hpp"

#include "services/sql/values/value_codec.hpp"

#include <span>

namespace pessoa::sql {

namespace {

void append_keys(std::string& out, std::span<const value> keys, window_bounds window) {
  append_integer(out, std::ssize(keys));
  for (const auto& each : keys)
    append_value(out, each);
  append_integer(out, window.start_ms);
  append_integer(out, window.end_ms - window.start_ms);
}

} // namespace

void make_group_items(const plan& of, const values& input,
                      const std::function<void(std::string group, std::string item)>& add) {
  const auto& grouping = *of.grouping;
  const auto keys = std::span<const value>{input}.first(grouping.keys.size());
  std::string inputs;
  for (size_t i = 0; i < grouping.totals.size(); ++i)
    retractable_aggregate{grouping.totals[i].of, i}.append_input(inputs, input[keys.size() + i]);
  const auto add_to = [&](window_bounds window) {
    auto group = group_key(grouping, input);
    if (grouping.window) append_window_key(group, *grouping.window, window);
    std::string spelt_keys, item;
    append_keys(spelt_keys, keys, window);
    append_bytes(item, spelt_keys);
    item += inputs;
    add(std::move(group), std::move(item));
  };
  if (grouping.window)
    for_each_window(*grouping.window, of.zone, time_ms_of(input), std::cref(add_to));
  else
    add_to({});
}

void retractable_group::take_keys(std::string_view& in) {
  take_values(in, keys_);
  window_.start_ms = take_integer(in);
  window_.end_ms = window_.start_ms + take_integer(in);
}

void retractable_group::apply(const grouping_plan& of, std::string_view item, int64_t sign,
                              value_entries& entries) {
  if (auto keys = take_view(item); keys_.empty()) take_keys(keys);
  if (keys_.size() != of.keys.size()) throw data_error{"a stored row belongs to another query"};
  totals_.resize(of.totals.size());
  for (size_t i = 0; i < totals_.size(); ++i)
    retractable_aggregate{of.totals[i].of, i}.apply(totals_[i], item, sign, entries);
}

std::optional<values> retractable_group::result(const plan& of, value_entries& entries) const {
  const auto& totals = of.grouping->totals;
  group present{keys_, std::vector<accumulator>(totals.size())};
  for (size_t i = 0; i < totals_.size(); ++i)
    present.totals.at(i) = retractable_aggregate{totals.at(i).of, i}.present(totals_[i], entries);
  return present.result(of, window_);
}

std::string retractable_group::key_as_json(const grouping_plan& of) const {
  return group{keys_, {}}.key_as_json(of, window_, key_spelling::as_in_result);
}

std::string retractable_group::describe(const grouping_plan& of) const {
  return group{keys_, {}}.describe(of, window_);
}

void retractable_group::encode(std::string& out) const {
  append_keys(out, keys_, window_);
  for (const auto& each : totals_)
    each.encode(out);
}

retractable_group retractable_group::decode(std::string_view bytes) {
  retractable_group out;
  out.take_keys(bytes);
  while (!bytes.empty())
    out.totals_.push_back(retractable_accumulator::take(bytes));
  return out;
}

} // namespace pessoa::sql
