#include "simulations/check/restore_checks.hpp"

#include "actors/routing.hpp"
#include "persistence/log/log_files.hpp"
#include "schema/base/joined.hpp"
#include "simulations/check/archived_objects.hpp"
#include "simulations/check/copies.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

bool names_loss(const node_place& node, const partition_key& key) {
  if (!node.ready()) return false;
  auto routes = node.life()->service()->env->routes->load();
  return std::any_of(routes->losses.begin(), routes->losses.end(),
                     [&](auto& loss) { return loss.key == key; });
}

} // namespace

void restore_checks::look_at(const protocol::metadata_image& image, const node_place& of) {
  allocated_ids_end_ = std::max(allocated_ids_end_, image.next_producer_id());
  if (of.ready() && image.next_producer_id() < used_ids_end_)
    return world_.fail(new_ids, joined("producer id ", image.next_producer_id(), " is free again"));
  auto& known = applied_[&of];
  const auto common = std::min(known.last, image.last());
  if (known.history.lacks(image.history().position_of(common), known.last))
    return world_.fail(own_history, joined("node ", of.on().address(),
                                           " has applied another metadata record ", common, " than before"));
  if (image.last() < known.last) return; // it replays its log
  known = {image.history(), image.last()};
  if (image.last() != newest_.last()) newest_ = image;
}

std::set<restore_checks::batch> restore_checks::on_disks(where which) const {
  std::set<batch> out;
  const auto add = [&](const partition_key& key, const batch_header& header) {
    out.emplace(key, header.base_offset, header.epoch, header.crc);
  };
  for (auto& node : world_.nodes()) {
    for (auto& name : node.disk().names_in(node.settings().data + "/topics"))
      if (const auto key = partition_of_folder(name))
        each_frame(node, *key, [&](auto& frame, byte_view) { add(*key, frame.batch); });
    if (which != where::logs) each_set_aside_batch(node, add);
  }
  return out;
}

// Abandoned objects are set aside.
std::set<restore_checks::batch> restore_checks::kept(where which) const {
  auto out = on_disks(which);
  for (const auto& [key, objects] : archived_partitions(world_.bucket()))
    for (const auto& [number, object] : objects)
      if (which == where::anywhere || is_on_path(objects.rbegin()->second.header, number))
        for (const auto& header : batches_of(object).value_or(std::vector<batch_header>{}))
          out.emplace(key, header.base_offset, header.epoch, header.crc);
  return out;
}

// Of two batches at one offset, the one of the later epoch has replaced the other.
std::set<restore_checks::batch> restore_checks::committed_on_disks() const {
  std::set<batch> out;
  std::map<partition_key, leader_epoch> newest;
  for (auto& one : on_disks(where::logs)) {
    auto& [key, base, epoch, crc] = one;
    auto& reached = newest.try_emplace(key, epoch).first->second;
    if (base >= committed_end_(key) || epoch < reached) continue;
    if (epoch > reached && std::get<offset>(*out.rbegin()) == base) out.erase(std::prev(out.end()));
    reached = epoch;
    out.insert(one);
  }
  return out;
}

void restore_checks::before_restore(bool detectable) {
  if (detectable) must_stay_or_be_named_ = committed_on_disks();
  must_stay_.merge(committed_on_disks());
}

void restore_checks::after_restore(const std::vector<node_place*>& restored) {
  for (auto* node : restored)
    applied_.erase(node);
  auto left = kept(where::anywhere);
  std::erase_if(must_stay_, [&](const batch& one) { return !left.contains(one); });
}

bool restore_checks::may_be_removed(const batch& one) const {
  auto& key = std::get<partition_key>(one);
  auto* topic = newest_.find(key.topic);
  if (topic == nullptr || topic->settings.compacts()) return true;
  return std::any_of(world_.nodes().begin(), world_.nodes().end(), [&](const node_place& node) {
    auto data = node.disk().content(node.settings().data + "/topics/" + to_string(key) + "/state");
    auto state = persistence::log_state::decode(data.value_or(byte_view{}));
    return state && state->log_start > std::get<offset>(one);
  });
}

void restore_checks::judge() {
  if (must_stay_.empty() && must_stay_or_be_named_.empty()) return;
  auto name = [](const batch& one) {
    return joined("the committed batch at offset ", std::get<offset>(one), " of ",
                  to_string(std::get<partition_key>(one)));
  };
  auto anywhere = kept(where::anywhere), in_logs = kept(where::logs);
  for (auto& one : must_stay_)
    if (!anywhere.contains(one) && !may_be_removed(one))
      return world_.fail(last_disk, name(one) + " was on a disk after the restore, and is on none now");
  for (const auto& one : must_stay_)
    if (must_stay_or_be_named_.contains(one) && !in_logs.contains(one) && !may_be_removed(one))
      return world_.fail(best_log, name(one) + " has left the log for that of a stale replica");
  auto named_if_lost = must_stay_or_be_named_;
  for (const auto& one : on_disks(where::anywhere))
    if (must_stay_.contains(one)) named_if_lost.insert(one);
  for (auto& one : named_if_lost) {
    auto named = [&](auto& node) { return names_loss(node, std::get<partition_key>(one)); };
    if (!in_logs.contains(one) && !may_be_removed(one)
        && std::none_of(world_.nodes().begin(), world_.nodes().end(), named))
      return world_.fail(loss_named, name(one) + " is in no log, and health does not say so");
  }
}

} // namespace pessoa::sim
