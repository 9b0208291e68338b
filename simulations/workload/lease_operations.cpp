#include "simulations/workload/lease_operations.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

using violation = key_operations::violation;

lease_operations::verdict lease_operations::learn_offsets() {
  for (const auto& done : reads_) {
    if (!done.value) continue;
    const auto found = std::ranges::find(writes_, *done.value, &write::value);
    if (found == writes_.end() || found->sent.number > done.ended.number
        || found->offset.value_or(done.offset) != done.offset)
      return violation{linearizable,
                       joined("has ", *done.value, " at offset ", done.offset, ", where it was not stored")};
    found->offset = done.offset;
    if (done.ended.number < found->shows_from.number) found->shows_from = done.ended;
  }
  return std::nullopt;
}

const lease_operations::write* lease_operations::newest(int64_t moment_number, int64_t below) const {
  const write* out = nullptr;
  for (const auto& each : writes_) {
    if (!each.offset || *each.offset >= below || each.shows_from.number >= moment_number) continue;
    if (out == nullptr || each.offset > out->offset) out = &each;
  }
  return out;
}

bool lease_operations::may_have_expired(const write& record, moment by) const {
  if (record.sent.number > by.number) return false;
  const auto renews = [&record](const write& each) { return each.offset && each.expected == record.offset; };
  const auto sees_later = [&record, by](const read& each) {
    return each.offset == record.offset && each.began.number > by.number;
  };
  return std::ranges::none_of(writes_, renews) && std::ranges::none_of(reads_, sees_later);
}

lease_operations::verdict lease_operations::judge_absence(moment began, moment ended, int64_t below,
                                                          const lifetime& allowed) const {
  const auto* known = newest(began.number, below);
  if (known == nullptr) return std::nullopt;
  std::optional<int64_t> age_max;
  for (const auto& each : writes_) {
    // An append in doubt can follow only what it expected.
    const bool may_be_newest = each.offset ? each.offset >= known->offset && *each.offset < below
                                           : each.expected == absent || each.expected >= *known->offset;
    if (may_be_newest && may_have_expired(each, ended))
      age_max = std::max(age_max.value_or(0), ended.ms - each.sent.ms);
  }
  if (!age_max)
    return violation{linearizable, joined("was absent at ", ended.ms, " ms, but its record at offset ",
                                          *known->offset, " was renewed or seen again")};
  if (*age_max >= allowed.ms_min) return std::nullopt;
  return violation{punctual,
                   joined("was absent ", *age_max, " ms after the append at offset ", *known->offset)};
}

lease_operations::verdict lease_operations::judge_presence(moment began, int64_t offset,
                                                           const lifetime& allowed) const {
  const auto* known = newest(began.number, never);
  if (known == nullptr || offset > *known->offset) return std::nullopt;
  if (offset < *known->offset)
    return violation{linearizable, joined("was at offset ", offset, " after offset ", *known->offset)};
  const auto age = std::min(began.ms, allowed.raised_ms) - known->shows_from.ms;
  if (age <= allowed.ms_max) return std::nullopt;
  return violation{punctual, joined("still had its record at offset ", offset, " after ", age, " ms")};
}

std::optional<violation> lease_operations::judge(const lifetime& allowed) {
  auto out = learn_offsets();
  for (const auto& done : reads_)
    if (!out)
      out = done.offset == absent ? judge_absence(done.began, done.ended, never, allowed)
                                  : judge_presence(done.began, done.offset, allowed);
  for (const auto& each : writes_) {
    if (out || !each.offset) continue;
    const auto* before = newest(never, *each.offset);
    if (each.expected == absent)
      out = judge_absence({}, each.shows_from, *each.offset, allowed);
    else if (before != nullptr && *before->offset > each.expected)
      out = violation{linearizable,
                      joined("has a renewal of offset ", each.expected, " behind offset ", *before->offset)};
    else
      out = judge_presence(each.sent, each.expected, allowed);
  }
  return out;
}

} // namespace pessoa::sim
