#include "services/connect/runtime/sink_session.hpp"

namespace pessoa::connect {

namespace {

result<bool> passes_repeat_filter(const definition& of, bool appends, const client::received& record) {
  if (!of.passes_repeat || !is_repeated_row(record)) return true;
  const record_predicate is_offered = [&of](const client::received& each) -> result<bool> {
    if (!of.transform) return true;
    const auto output = transform_input(of, each);
    if (!output && output.error().code != ec::invalid_record) return output.error();
    return output && output->has_value();
  };
  auto passes = of.passes_repeat(record, appends ? is_offered : nullptr);
  if (passes) return passes;
  PESSOA_TRY(const bool needs_decision, is_offered(record));
  return needs_decision ? passes : true; // it is filtered out, or bad
}

} // namespace

result<void> sink_runner::buffer::transform(const definition& of, bool appends, size_t growth_max) {
  changed.clear();
  const auto first = ready;
  for (size_t growth = 0; ready < entries.size() && growth <= growth_max; ++ready) {
    const auto& record = *entries[ready].record;
    const auto passes = passes_repeat_filter(of, appends, record);
    // The records before it are stored first, since compaction may remove them while the sink is blocked.
    if (!passes) return ready > first ? result<void>{} : passes.error();
    if (!*passes) entries[ready].is = fate::filtered;
    has_skipped_repeats = has_skipped_repeats || !*passes;
    if (!*passes || (!of.transform && !of.conversion)) continue;
    auto outcome = transform_input(of, record);
    if (!outcome && outcome.error().code != ec::invalid_record) return outcome.error();
    if (!outcome) {
      refuse(ready, outcome.error().message);
      if (auto deletion = deletion_of_bad_input(of, record))
        entries[ready].changed = &changed.emplace_back(std::move(*deletion));
    } else if (auto& output = *outcome) {
      growth += std::max(payload_of(*output), payload_of(record)) - payload_of(record);
      entries[ready].changed = &changed.emplace_back(std::move(*output));
    } else {
      entries[ready].is = fate::filtered;
    }
  }
  return {};
}

} // namespace pessoa::connect
