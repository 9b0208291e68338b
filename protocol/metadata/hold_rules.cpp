#include "protocol/metadata/hold_rules.hpp"

#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <iterator>

namespace pessoa::protocol {

namespace {

constexpr size_t holds_max = 32;
// The proposal that ends a hold may be refused, if the disk is full.
constexpr duration expiry_retry = std::chrono::seconds{1};

std::vector<topic_id> topics_outside(const backup_hold& hold, const metadata_image& image) {
  std::vector<topic_id> out;
  for (const auto& [id, topic] : image.topics())
    if (!hold.topics.contains(id) && !is_internal_topic(topic.name) && !topic.restore.running)
      out.push_back(id);
  return out;
}

hold_changed end_of(metadata_index id, const backup_hold& hold) {
  return {id, hold.renewals, {}, {hold.topics.begin(), hold.topics.end()}, true};
}

} // namespace

result<metadata_records> change_hold(const change_hold_request& request, const metadata_image& image) {
  using action = change_hold_request::action;
  if (request.what == action::begin) {
    if (image.holds().size() >= holds_max)
      return error{ec::overloaded, joined(holds_max, " backups are running, which is the limit")};
    return metadata_records{hold_changed{image.last() + 1, 0, topics_outside({}, image)}};
  }
  const auto found = image.holds().find(request.hold);
  if (found == image.holds().end()) return error{ec::not_found, "the backup's hold has ended"};
  const auto& hold = found->second;
  if (request.what == action::end) return metadata_records{end_of(request.hold, hold)};
  hold_changed out{request.hold, hold.renewals + 1};
  if (request.what == action::add_new_topics) out.added = topics_outside(hold, image);
  std::ranges::copy_if(request.released, std::back_inserter(out.released),
                       [&](const topic_id& id) { return hold.topics.contains(id); });
  return metadata_records{std::move(out)};
}

metadata_records hold_leases::expire(const metadata_image& image, instant now) {
  std::erase_if(timers_, [&](const auto& each) { return !image.holds().contains(each.first); });
  metadata_records out;
  for (const auto& [id, hold] : image.holds()) {
    auto& known = timers_[id];
    if (known.renewals != hold.renewals) known = {hold.renewals, now + lease};
    if (known.due > now) continue;
    PESSOA_PROBE("backup_hold_expired");
    known.due = now + expiry_retry;
    out.emplace_back(end_of(id, hold));
  }
  return out;
}

std::optional<instant> hold_leases::next_deadline() const {
  std::optional<instant> first;
  for (const auto& [id, known] : timers_)
    first = std::min(first.value_or(known.due), known.due);
  return first;
}

} // namespace pessoa::protocol
