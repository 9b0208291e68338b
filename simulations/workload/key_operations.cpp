#include "simulations/workload/key_operations.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

std::optional<std::string> key_operations::note_seen(int64_t offset, const std::optional<std::string>& value,
                                                     int64_t moment) {
  const auto found = std::ranges::find_if(
      writes_, [&](const write& each) { return value ? each.value == value : each.offset == offset; });
  if (found == writes_.end())
    return value ? std::optional{joined("has ", *value, ", which nobody has written")} : std::nullopt;
  if (found->may_show_from > moment)
    return joined("shows offset ", offset, ", whose write has failed or is not committed");
  if (found->offset.value_or(offset) != offset)
    return joined("has the record of offset ", *found->offset, " at offset ", offset, " too");
  found->offset = offset;
  found->shows_from = std::min(found->shows_from, moment);
  return std::nullopt;
}

bool key_operations::may_be_deleted(int64_t after_offset, int64_t below_offset, int64_t by_moment) const {
  return std::ranges::any_of(writes_, [&](const write& each) {
    return !each.value && each.may_show_from < by_moment
           && (!each.offset || (*each.offset > after_offset && *each.offset < below_offset));
  });
}

const key_operations::write* key_operations::newest(int64_t moment, int64_t below) const {
  const write* out = nullptr;
  for (const auto& each : writes_)
    if (each.shows_from < moment && each.offset && *each.offset < below
        && (out == nullptr || each.offset > out->offset))
      out = &each;
  return out;
}

std::optional<std::string> key_operations::find_stale(const read& done) const {
  const auto* known = newest(done.began);
  if (known == nullptr) return std::nullopt;
  const bool is_stale = done.offset == absent
                            ? known->value && !may_be_deleted(*known->offset, never, done.ended)
                            : done.offset < *known->offset;
  if (!is_stale) return std::nullopt;
  return joined("was said to be at offset ", done.offset, ", after offset ", *known->offset,
                " was acknowledged or seen");
}

std::optional<std::string> key_operations::find_missing(const history& done) const {
  for (const auto& each : writes_)
    if (done.is_whole && each.shows_from < done.began && each.offset && !done.records.contains(*each.offset))
      return joined("has a history without offset ", *each.offset);
  return std::nullopt;
}

std::optional<key_operations::violation> key_operations::judge_conditions() const {
  std::map<int64_t, int64_t> winners; // by the expected offset
  for (const auto& each : writes_) {
    if (!each.expected || !each.offset || *each.expected == absent) continue;
    if (const auto [first, is_new] = winners.emplace(*each.expected, *each.offset); !is_new)
      return violation{one_winner, joined("has two appends that expected offset ", *each.expected, ": ",
                                          first->second, " and ", *each.offset)};
  }
  for (const auto& each : writes_) {
    const auto* before = each.expected && each.offset ? newest(never, *each.offset) : nullptr;
    if (before == nullptr) continue;
    if (*each.expected == absent ? before->value && !may_be_deleted(*before->offset, *each.offset, never)
                                 : before->offset != each.expected)
      return violation{linearizable, joined("has an append at offset ", *each.offset, " that expected ",
                                            *each.expected, ", behind offset ", *before->offset)};
  }
  return std::nullopt;
}

std::optional<key_operations::violation> key_operations::judge() {
  std::optional<std::string> why;
  for (const auto& done : reads_)
    if (!why && done.offset != absent) why = note_seen(done.offset, done.value, done.ended);
  for (const auto& done : histories_)
    for (const auto& [offset, value] : done.records)
      if (!why) why = note_seen(offset, value, done.ended);
  for (const auto& done : reads_)
    if (!why) why = find_stale(done);
  for (const auto& done : histories_)
    if (!why) why = find_missing(done);
  const auto of_conditions = judge_conditions();
  return of_conditions || !why ? of_conditions : violation{linearizable, *why};
}

} // namespace pessoa::sim
