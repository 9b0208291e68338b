// Evictions beside a bucket that is not what it should be. Each replica has to behave as if its copy were the last.
#include "simulations/check/bucket_checks.hpp"

#include "actors/archive/node_bucket.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <set>

namespace pessoa::sim {

namespace {

// No node can know of a harm that follows its check. A check may be this old when its eviction is on the disk.
constexpr world_time check_age_max = actors::check_trusted_for.count() + sim_bucket::deadline + 2 * second;

template <class Predicate>
offset end_of_frames(const node_place& node, const partition_key& key, Predicate counts) {
  offset end{0};
  each_frame(node, key, [&](const auto& frame, byte_view) {
    if (counts(frame.batch)) end = std::max(end, frame.batch.next_offset());
  });
  return end;
}

// The first offset from `from` on that the node has not set aside.
template <class Predicate>
offset end_of_set_aside(const node_place& node, const partition_key& key, offset from, Predicate counts) {
  std::set<std::pair<offset, offset>> ranges;
  each_set_aside_batch(node, [&](const partition_key& of, const batch_header& batch) {
    if (of == key && counts(batch)) ranges.emplace(batch.base_offset, batch.next_offset());
  });
  for (const auto& [begin, end] : ranges)
    if (begin <= from) from = std::max(from, end);
  return from;
}

} // namespace

void bucket_checks::look_at_eviction(const node_place& node, const partition_key& key,
                                     replica_starts starts) {
  const auto& bucket = world_.bucket();
  const auto server = bucket.server_of(node.on().address());
  auto& known = replicas_[{node.on().address(), key}];
  auto before = known;
  const bool has_trouble = server != bucket_server::sound || !bucket.harmed().empty();
  // A batch that a later leader lacked is truncated, and the bucket has other records at its offsets.
  const auto is_copy = [&](const batch_header& batch) {
    return batch.base_offset
           < common_end(partitions_[key], {returns_, batch.epoch}, {returns_, leader_epoch{INT32_MAX}});
  };
  known = {starts.local_start, has_trouble ? end_of_frames(node, key, is_copy) : offset{0}, node.lives(),
           node.lives() == before.life ? before.life_began : before.seen_at, world_.now()};

  const auto from = std::max({before.local_start, starts.log_start, partitions_[key].passed});
  if (from >= starts.local_start || is_damaged_(key)) return;
  // A replica that is set aside starts again as a new one, and its records stay on the disk.
  if (end_of_set_aside(node, key, from, is_copy) >= std::min(before.end, starts.local_start))
    before.end = offset{0};
  auto why = find_harm(node, key, from, starts.local_start, before);
  if (server != bucket_server::sound && node.lives() == before.life && from < before.end)
    why = server == bucket_server::careless ? "its server ignores conditions" : "it does not see the bucket";
  if (why)
    world_.fail(last_copies, joined(node.name(), " has given up the offsets ", from, " to ",
                                    starts.local_start - 1, " of ", to_string(key), ", although ", *why));
}

std::optional<std::string> bucket_checks::find_harm(const node_place& node, const partition_key& key,
                                                    offset from, offset end, const replica& before) const {
  const auto& objects = partitions_.at(key).objects;
  const auto checked_since = std::max(world_.now() - check_age_max, before.life_began);
  for (const auto& [name, harm] : world_.bucket().harmed()) {
    const auto& [of, number] = by_key_.at(name);
    if (of != key || !is_on_path(objects.rbegin()->second.header, number)) continue;
    const auto& header = objects.at(number).header;
    // A replica that begins at the leader's local start gives up only what it had. Nobody may pass an object that never was intact.
    const auto given_up_end = harm.was_intact ? std::min(end, before.end) : end;
    if (std::max(from, header.begin()) >= std::min(given_up_end, header.end)) continue;
    if (const auto read = read_at_.find({node.on().address(), name});
        read == read_at_.end() || read->second < checked_since)
      return joined("object ", number, harm.size ? " is cut short" : " is lost");
  }
  return std::nullopt;
}

} // namespace pessoa::sim
