#include "services/sql/execution/row_mapper.hpp"

#include "services/sql/execution/group.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/values/comparison.hpp"

#include <algorithm>

namespace pessoa::sql {

values make_item(const plan& of, const row& in) {
  return of.grouping ? make_group_input(*of.grouping, in) : make_result(of, in);
}

query_failure fail_result(const std::string& subject, const data_error& cause) {
  return {ec::invalid_record, "the result for " + subject + " cannot be computed: " + cause.what(),
          "change the statement, for example to divide by nullif(x, 0); skipping bad records does not apply "
          "behind an aggregate or a join of streams"};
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

void row_mapper::join_from(size_t source, const item_sink& add) {
  if (source >= plan_.sources.size()) {
    if (all_hold(plan_.where, row_)) add(make_item(plan_, row_));
    return;
  }
  const auto& joined = plan_.sources[source];
  bool has_match = false;
  if (const auto key = join_key(joined.probe_keys, row_)) {
    bool has_row = false;
    joined_[source - 1]->visit_matches(*key, [&](const source_row& candidate) {
      has_row = true;
      place(source, &candidate);
      if (!all_hold(joined.condition, row_)) return;
      has_match = true;
      join_from(source + 1, add);
    });
    if (!has_row && !joined_[source - 1]->has_filtered_row(*key)) unmatched_source_ = source;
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

} // namespace pessoa::sql
