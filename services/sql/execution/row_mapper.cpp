#include "services/sql/execution/row_mapper.hpp"

#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/execution/group.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// False under the first rules. Requires: a key is a member.
bool respells_times(const plan& of) {
  for (const auto& source : of.sources)
    for (const auto& each : source.fields)
      if (each.use.is_matched) return true;
  return false;
}

} // namespace

values make_item(const plan& of, const row& in) {
  return of.grouping ? make_group_input(*of.grouping, in) : make_result(of, in);
}

query_failure fail_result(const std::string& subject, const data_error& cause) {
  return {ec::invalid_record, "the result for " + subject + " cannot be computed: " + cause.what(),
          "change the statement, for example to divide by nullif(x, 0); skipping bad records does not apply "
          "behind an aggregate or a join of streams"};
}

std::string warn_of_null_using(const std::string& joined) {
  return "nothing matches " + joined + " so far: a member of its USING is NULL in all earlier topics";
}

void row_mapper::place(size_t source, const source_row* at) {
  row_[source] = at != nullptr ? at->columns.data() : nullptr;
  origins_[source] = at != nullptr ? std::optional{at->origin} : std::nullopt;
}

template <class Work>
auto row_mapper::naming_records(Work work) {
  try {
    return work();
  } catch (const data_error& e) {
    std::string others;
    for (size_t i = 1; i < plan_.sources.size(); ++i)
      if (origins_[i])
        others +=
            (others.empty() ? " joined with " : " and ") + describe(plan_.sources[i].topic, *origins_[i]);
    if (plan_.stream_join) throw fail_result(describe(plan_.sources[0].topic, *origins_[0]) + others, e);
    if (others.empty()) throw;
    throw data_error{e.what() + ("," + others)};
  }
}

void row_mapper::map(const source_row& first, const item_sink& add) {
  row_ = {};
  origins_ = {};
  unmatched_source_.reset();
  place(0, &first);
  naming_records([&] { join_from(1, add); });
}

void row_mapper::watch_keys(const values& item) {
  const auto& grouping = plan_.grouping;
  const auto keys = grouping->keys.size(), columns = plan_.sources.front().fields.size();
  spellings_.resize(keys + columns);
  for (size_t i = 0; i < keys; ++i)
    if (family_of(grouping->keys[i]) == type_family::none) watch_key(spellings_[i], item[i]);
  for (size_t i = 0; !plan_.matches_spellings() && i < keys; ++i)
    if (grouping->keys[i].of == type::member && family_of(grouping->keys[i]) == type_family::none
        && !respells_times(plan_))
      watch_time(spellings_[i], item[i]);
  // The input of count(DISTINCT x) is a key already, and no longer tells numbers from text.
  bool counts_distinct = false;
  for (size_t i = 0; i < grouping->totals.size(); ++i)
    counts_distinct |= grouping->totals[i].of.result_type() == type::bigint
                       && std::holds_alternative<std::string>(item[keys + i]);
  for (size_t i = 0; counts_distinct && i < columns; ++i)
    if (const auto& each = plan_.sources.front().fields[i];
        each.use.is_matched || plan_.sources.front().type_of(each) == nullptr)
      watch_key(spellings_[keys + i], row_[0][i]);
}

void row_mapper::watch_key(key_spellings& seen, const value& key) {
  if (auto warning = seen.numbers.check(key); warning && !std::exchange(has_warned_, true))
    warning_ = std::move(warning);
}

// The first rules group times by their text. Those of one form and offset are equal only if their text is.
void row_mapper::watch_time(key_spellings& seen, const value& key) {
  const auto* text = std::get_if<std::string>(&key);
  if (text == nullptr || !types::parse_calendar_time(*text)) return;
  auto form = *text;
  const auto offset = std::min(form.size(), form.find_first_of("+-", form.find_first_of("Tt ")));
  std::replace_if(
      form.begin(), form.begin() + static_cast<ptrdiff_t>(offset),
      [](char c) { return c >= '0' && c <= '9'; }, '0');
  if (seen.time_form.empty()) seen.time_form = form;
  if (form != seen.time_form && !std::exchange(has_warned_, true))
    warning_ =
        "a key has times in several forms, such as " + describe(key)
        + ", which GROUP BY matches as text; cast it with ::timestamptz, or with ::text if that is meant";
}

void row_mapper::join_from(size_t source, const item_sink& add) {
  if (source >= plan_.sources.size()) {
    if (!all_hold(plan_.where, row_)) return;
    auto item = make_item(plan_, row_);
    if (plan_.grouping && !has_warned_) watch_keys(item);
    return add(std::move(item));
  }
  const auto& joined = plan_.sources[source];
  bool has_match = false;
  probed_ |= 1U << source;
  if (const auto key = join_key(joined.probe_keys, row_)) {
    settled_ |= 1U << source;
    if (on_lookup_) on_lookup_(source, *key);
    bool has_row = false;
    joined_[source - 1]->visit_matches(*key, [&](const source_row& candidate) {
      has_row = true;
      place(source, &candidate);
      if (!all_hold(joined.condition, row_)) return;
      has_match = true;
      join_from(source + 1, add);
    });
    if (!has_row) unmatched_source_ = source;
  }
  place(source, nullptr);
  if (!has_match && joined.is_left_join) join_from(source + 1, add);
}

bool row_mapper::matches(const source_row& first, const source_row& second) {
  place(0, &first);
  place(1, &second);
  return naming_records([this] { return all_hold(plan_.sources[1].condition, row_); });
}

void row_mapper::map_pair(const source_row& first, const source_row* second, const item_sink& add) {
  place(0, &first);
  place(1, second);
  naming_records([&] { join_from(2, add); });
}

std::vector<std::string> row_mapper::take_warnings(bool at_end) {
  std::vector<std::string> out;
  if (warning_) out.push_back(*std::exchange(warning_, std::nullopt));
  if (!at_end) return out;
  for (size_t i = 0; i < plan_.sources.size(); ++i)
    if (plan_.sources[i].guesses_probe && (probed_ & ~settled_ & 1U << i) != 0)
      out.push_back(warn_of_null_using(plan_.sources[i].topic));
  settled_ |= probed_;
  return out;
}

} // namespace pessoa::sql
