#include "simulations/run/restores.hpp"

#include "actors/controller/metadata_log.hpp"
#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "persistence/commit/journal_marker.hpp"
#include "persistence/log/log_files.hpp"
#include "simulations/check/copies.hpp"
#include "simulations/run/operator_actions.hpp"
#include "simulations/run/targets.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::sim {

namespace {

constexpr world_time poll_interval = 50 * millisecond;

// The first of `nodes` has metadata that only some of the others have, such as the records of an orderly stop. Without its copy, a
// majority may lack them.
bool completes_a_majority(const std::vector<node_place*>& nodes) {
  std::vector<offset> ends;
  for (const auto* node : nodes)
    if (node == nodes[0] || !node->retired()) ends.push_back(end_on_disk(*node, actors::metadata_key()));
  const auto [shortest, longest] = std::minmax_element(ends.begin() + 1, ends.end());
  return ends.size() > 1 && *shortest < std::min(ends[0], *longest);
}

} // namespace

void restores::add(const std::string& kind, random_source& random, int64_t times) {
  if (planned_.empty()) world_.time().after(0, [this] { begin_next(); });
  planned_.insert(planned_.end(), static_cast<size_t>(times), {kind, &random});
}

void restores::begin_next() {
  taking_copy_ = false;
  if (planned_.empty() || majority_went_back_) return;
  auto chosen = planned_.begin() + static_cast<ptrdiff_t>(planned_.front().random->below(planned_.size()));
  current_ = *chosen;
  planned_.erase(chosen);
  all_.clear();
  for (auto& node : world_.nodes())
    all_.insert(all_.begin() + static_cast<ptrdiff_t>(random().below(all_.size() + 1)), &node);
  when_whole([this] {
    taking_copy_ = takes_a_copy(current_.kind);
    took_copy_ = took_copy_ || taking_copy_;
    if (current_.kind == "replica_damage") return damage_replica();
    if (current_.kind == "node_replaced") return replace_node();
    if (current_.kind == "directory_goes_back") return directory_goes_back();
    if (current_.kind == "majority_goes_back") return majority_goes_back();
    if (current_.kind == "folder_removed") return remove_folder();
    if (current_.kind == "journal_removed")
      return all_.size() == 1 ? remove_only_journal() : remove_journal();
    if (current_.kind == "table_damage") return damage_tables();
    damage_metadata();
  });
}

// -- the faults ---

void restores::directory_goes_back() {
  if (all_.size() > 3 && !has_other_faults_ && coin()) return roll_back_before_late_start();
  back_up(*all_[0], coin());
  auto cluster_ends = [this] {
    end(all_, coin(), [this] {
      // Other faults may keep the node with the newest metadata out of the first election.
      if (has_other_faults_ && completes_a_majority(all_)) {
        for (auto* node : all_)
          node->hold_until(0);
        return begin_next();
      }
      restore({all_[0]});
      // The node with the newest logs may be the last to start, within the time for which the others wait.
      finish(all_[2], between(random(), 0, 2500) * millisecond);
    });
  };
  when_whole([this, cluster_ends] {
    switch (random().below(4)) {
    case 0:
      return end({all_[0]}, coin(), [this] {
        restore({all_[0]});
        finish();
      });
    case 1:
      return cluster_ends();
    default: // one intact node misses the last records
      if (has_other_faults_) return cluster_ends();
      return end({all_[1]}, false, [this, cluster_ends] { world_.time().after(2 * second, cluster_ends); });
    }
  });
}

// Of three replicas, one is rolled back, one stops early, and the last starts late. That one is no voter, so that the others
// have all metadata. The operator gives up waiting for it only where that cannot lose records.
void restores::roll_back_before_late_start() {
  const auto voters = all_[0]->environment()->routes->load()->voters;
  std::stable_partition(all_.begin(), all_.end(),
                        [&](auto* node) { return protocol::contains(voters, node->id()); });
  back_up(*all_[0], false);
  if (random().below(3) == 0) { // or all three end together, and two are rolled back
    back_up(*all_[1], false);
    return when_whole([this] {
      end(all_, false, [this] {
        restore({all_[0], all_[1]});
        finish(all_.back(), 15 * second);
      });
    });
  }
  auto cluster_ends = [this] {
    end(all_, false, [this] {
      restore({all_[0]});
      if (checks_.others_can_refute(*all_[0])) end_waits(world_.now() + 15 * second);
      finish(all_.back(), 15 * second);
    });
  };
  when_whole([this, cluster_ends] {
    end({all_[1]}, coin(), [this, cluster_ends] { world_.time().after(2 * second, cluster_ends); });
  });
}

void restores::majority_goes_back() {
  // In the last variant the copies have all metadata, so the intact node joins them and truncates its logs.
  enum variant : uint8_t { earlier_starts, same_start, intact_node_late, same_start_and_late };
  const auto how = static_cast<variant>(random().below(4));
  const bool is_late = how == intact_node_late || how == same_start_and_late;
  const nodes stale{all_[0], all_[1]};
  auto* intact = all_[2];
  for (auto* node : stale)
    back_up(*node, how == earlier_starts || how == intact_node_late);
  if (how == same_start) end_process(*intact, false); // its partitions get epochs that the copies lack
  auto cluster_ends = [this, how, is_late, stale, intact] {
    end(all_, false, [this, how, is_late, stale, intact] {
      majority_went_back_ = true;
      world_.check_only({restore_checks::last_disk, restore_checks::own_history, restore_checks::loss_named,
                         restore_checks::best_log});
      restore(stale, how == earlier_starts);
      if (is_late) end_waits(world_.now() + 20 * second);
      finish(intact, is_late ? 20 * second : 0);
    });
  };
  when_whole([this, is_late, intact, cluster_ends] {
    world_.time().after(
        second, [this, is_late, intact, cluster_ends] { // records are written in the newest epochs
          if (is_late) return cluster_ends();
          end({intact}, true, [this, cluster_ends] { world_.time().after(second, cluster_ends); });
        });
  });
}

void restores::remove_folder() {
  end(all_, coin(), [this] {
    auto& node = *all_[0];
    auto topics = node.settings().data + "/topics";
    if (auto names = node.disk().names_in(topics); !names.empty()) {
      auto path = topics + "/" + names[random().below(names.size())];
      world_.say_fault(node.name() + " loses the folder " + path);
      checks_.restores().before_restore(false);
      node.disk().remove(path);
      checks_.restores().after_restore({});
    }
    finish();
  });
}

void restores::remove_journal() {
  const auto strike = [this] {
    end(coin() ? all_ : nodes{all_[0]}, false, [this] {
      take_journal(*all_[0]);
      finish(all_[2], between(random(), 0, 8000) * millisecond);
    });
  };
  if (has_other_faults_ || coin()) return strike();
  // The journal then has records and metadata that only one other node has.
  end({all_[1]}, false,
      [this, strike] { world_.time().after(between(random(), 100, 900) * millisecond, strike); });
}

// The node is restarted first, so that only its journal has its newest producer ids.
void restores::remove_only_journal() {
  auto* node = all_[0];
  end_process(*node, false);
  when_whole([this, node] {
    end(all_, false, [this, node] {
      majority_went_back_ = true;
      world_.check_only({restore_checks::last_disk, restore_checks::loss_named, restore_checks::new_ids});
      checks_.restores().expect_new_producer_ids();
      take_journal(*node);
      finish();
      world_.time().after(3 * second, [node] { // the remedy of the refused start
        const persistence::journal_marker marker{node->disk().env(), node->settings().data + "/journal"};
        if (!node->ready() && node->disk().content(marker.path())) node->disk().remove(marker.path());
      });
    });
  });
}

void restores::take_journal(node_place& node) {
  world_.say_fault(node.name() + " loses its journal");
  checks_.restores().before_restore(majority_went_back_);
  node.disk().remove(node.settings().data + "/journal");
  checks_.restores().after_restore({&node});
}

void restores::damage_metadata() {
  end(coin() ? all_ : nodes{all_[0]}, coin(), [this] {
    auto& node = *all_[0];
    auto folder = node.settings().data + "/metadata";
    auto names = node.disk().names_in(folder);
    auto segment = std::find_if(names.rbegin(), names.rend(), [&](const std::string& name) {
      return name.ends_with(persistence::segment_suffix)
             && !node.disk().content(folder + "/" + name)->empty();
    });
    if (segment == names.rend() || coin()) {
      world_.say_fault(node.name() + " loses the folder " + folder);
      node.disk().remove(folder);
    } else {
      auto path = folder + "/" + *segment;
      world_.say_fault("a bit flips in " + path + " of " + node.name());
      node.disk().flip_bit(path, random().below(node.disk().content(path)->size() * 8));
    }
    finish();
  });
}

void restores::damage_tables() {
  auto struck = coin() ? all_ : nodes{all_[0]};
  end(struck, coin(), [this, struck] {
    for (auto* node : struck) {
      auto& disk = node->disk();
      auto folder = node->settings().data + "/tables";
      for (auto& table : disk.names_in(folder)) {
        auto path = folder + "/" + table;
        auto files = disk.names_in(path);
        if (!files.empty() && random().below(4) != 0) path += "/" + files[random().below(files.size())];
        auto size = disk.content(path).value_or(byte_view{}).size();
        const bool flips = size > 0 && random().below(4) != 0;
        world_.say_fault(flips ? "a bit flips in " + path + " of " + node->name()
                               : node->name() + " loses " + path);
        flips ? disk.flip_bit(path, random().below(size * 8)) : disk.remove(path);
      }
    }
    finish();
  });
}

// -- their steps ---

void restores::when_whole(const step& then) {
  world_.time().after(between(random(), 300, 2500) * millisecond, [this, then] {
    if (calm_) return;
    if (checks_.trouble() || checks_.damaged_replicas().unrepaired()) return when_whole(then);
    then();
  });
}

void restores::end(const nodes& which, bool in_order, const step& then) {
  if (calm_) {
    for (auto* node : all_)
      node->hold_until(0);
    return;
  }
  for (auto* node : which) {
    node->hold_until(std::numeric_limits<world_time>::max());
    end_process(*node, in_order);
  }
  await_end(which, then);
}

void restores::end_process(node_place& node, bool in_order) {
  injector_.apply({in_order ? fault_action::stop : fault_action::kill, target_of(node)}).value();
}

void restores::await_end(const nodes& which, const step& then) {
  if (std::all_of(which.begin(), which.end(), [](auto* node) { return node->life() == nullptr; }))
    return then();
  world_.time().after(poll_interval, [this, which, then] { await_end(which, then); });
}

void restores::back_up(node_place& node, bool restarted) {
  if (restarted) end_process(node, false);
  world_.say_fault("the directory of " + node.name() + " is copied");
  backups_[&node] = node.disk().back_up(node.settings().data);
}

void restores::restore(const nodes& which, bool detectable) {
  checks_.restores().before_restore(detectable);
  for (auto* node : which) {
    world_.say_fault("the directory of " + node->name() + " goes back to its copy");
    node->disk().restore(node->settings().data, backups_.at(node));
  }
  backups_.clear();
  checks_.restores().after_restore(which);
}

void restores::end_waits(world_time until) {
  if (calm_ || world_.now() >= until) return;
  world_.time().after(second, [this, until] { end_waits(until); });
  const auto up = std::ranges::find_if(all_, [](const auto* node) { return takes_requests(*node); });
  if (up == all_.end()) return;
  const auto routes = (*up)->environment()->routes->load();
  for (const auto& [id, topic] : routes->topics)
    for (int32_t index = 0; index < std::ssize(topic->partitions); ++index)
      if (topic->partitions[static_cast<size_t>(index)].leader == node_id{-1})
        send_to_controller(
            **up,
            elect_leader_request{.topic = topic->name, .partition = partition_id{index}, .ends_wait = true});
}

void restores::finish(node_place* late, world_time delay) {
  for (auto* node : all_)
    node->hold_until(node == late ? world_.now() + delay : 0);
  struck_(current_.kind);
  begin_next();
}

} // namespace pessoa::sim
