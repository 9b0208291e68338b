#include "services/sql/operators/lookup.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/execution/row_table.hpp"

namespace pessoa::sql {

namespace {

class lookup_operator final : public row_operator {
public:
  lookup_operator(const operator_plan& node, const join_plan& of, run_state& state)
      : row_operator(node, state), plan_(of), scan_(std::get<scan_plan>(node.inputs.back().of)),
        table_(*state.hooks.tables.at(scan_.source - 1)) {}

private:
  void take(size_t /*input*/, int64_t weight) override {
    PESSOA_ASSERT(weight == 1, weight);
    std::optional<std::string> key;
    const auto& probe_keys = state_.planned.sources[scan_.source].probe_keys;
    if (!state_.attempt(context_of(0), weight, [&] { key = join_key(probe_keys, state_.in); })) return;
    bool has_row = false, has_match = false;
    if (key)
      table_.visit_matches(*key, [&](const source_row& candidate) {
        has_row = true;
        has_match = join(candidate) || has_match;
      });
    if (key && !has_row && !table_.has_filtered_row(*key)) state_.hooks.on_unmatched(scan_.source);
    if (has_match || plan_.kind != join_kind::left) return;
    state_.clear(node_.inputs.back().columns);
    state_.columns[scan_.source] = {};
    out_->push(1);
  }

  bool join(const source_row& candidate) {
    for (const auto& [slot, column] : scan_.slots)
      state_.columns[column] = candidate.columns[slot];
    state_.place_record(scan_.source, candidate.origin);
    bool holds = false;
    state_.attempt(node_.context, 1, [&] { holds = all_hold(plan_.conditions, state_.in); });
    if (holds) out_->push(1);
    return holds;
  }

  const join_plan& plan_;
  const scan_plan& scan_;
  const row_table& table_;
};

} // namespace

operator_pointer make_lookup(const operator_plan& node, const join_plan& of, run_state& state) {
  return std::make_unique<lookup_operator>(node, of, state);
}

} // namespace pessoa::sql
