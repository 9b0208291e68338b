// Faults of disks: slow, stuck, full, failing, lying.
#include "simulations/run/faults.hpp"

#include "simulations/run/targets.hpp"

namespace pessoa::sim {

namespace {

const char* kind_of(disk_operation op, disk_fault fault) {
  switch (fault) {
  case disk_fault::flip_bit:
    return "rot_on_read";
  case disk_fault::lost_write:
    return "lost_write";
  case disk_fault::misdirected_write:
    return "misdirected_write";
  case disk_fault::power_cut:
    return "power_in_write";
  default:
    return op == disk_operation::read     ? "read_error"
           : op == disk_operation::write  ? "write_error"
           : op == disk_operation::remove ? "remove_error"
                                          : "sync_error";
  }
}

} // namespace

// A rule of the disk's has its effect when an operation meets it, and counts then.
void faults::struck(const node_place& node, disk_operation op, disk_fault fault, const std::string& path) {
  bool lies = fault == disk_fault::flip_bit || fault == disk_fault::lost_write
              || fault == disk_fault::misdirected_write;
  if (lies) on_damage_(path, fault == disk_fault::flip_bit ? damage::rot : damage::writing);
  came(kind_of(op, fault));
  // The node reports the loss of power itself.
  report(fault != disk_fault::power_cut,
         node.name() + " has a disk fault: " + kind_of(op, fault) + " in " + path);
}

void faults::arrange_disks(const scenario& what) {
  for (auto& node : world_.nodes())
    node.disk().faults().struck = [this, &node](disk_operation op, disk_fault fault,
                                                const std::string& path) { struck(node, op, fault, path); };
  if (auto* random = on(what, "slow_disk"))
    repeat(*random, "slow_disk", 2, [this, random] {
      auto& node = any_node(*random);
      auto delay = between(*random, 1, 60) * millisecond;
      node.set_speed({}); // it replaces a stall
      apply({.action = fault_action::slow_disk,
             .who = target_of(node),
             .span = end_ - world_.now(),
             .delay = delay});
      return true;
    });
  struct stall_kind {
    const char* name;
    int64_t ms_min, ms_max;
  };
  for (auto kind : {stall_kind{"stuck_disk", 200, 5000}, stall_kind{"hung_disk", 9000, 25000}})
    if (auto* random = on(what, kind.name))
      repeat(*random, kind.name, 2, [this, random, kind] {
        auto& node = any_node(*random);
        apply({fault_action::hung_disk, target_of(node),
               between(*random, kind.ms_min, kind.ms_max) * millisecond});
        return true;
      });
  struct error_kind {
    const char* name;
    disk_operation operation;
  };
  for (auto& kind :
       {error_kind{"write_error", disk_operation::write}, error_kind{"sync_error", disk_operation::sync},
        error_kind{"remove_error", disk_operation::remove}, error_kind{"read_error", disk_operation::read}}) {
    auto* random = on(what, kind.name);
    if (random == nullptr) continue;
    repeat(*random, kind.name, 3, [this, random, kind] {
      // Most removals are of unused files.
      fault_rule rule{kind.operation, disk_fault::error, 1 + random->below(10), 1,
                      kind.operation == disk_operation::remove ? "/topics/" : ""};
      any_node(*random).disk().faults().inject(rule);
      return false; // not yet
    });
  }
  if (auto* random = on(what, "full_disk"))
    repeat(*random, "full_disk", 2, [this, random] {
      auto& node = any_node(*random);
      // Room for much, for a little, for nothing.
      auto room = random->below(3);
      auto free_bytes = random->below(room == 0 ? 20'000'000 : room == 1 ? 2000 : 1);
      // Now and then a start finds it so, with frames in doubt that it has no room to write again.
      const bool restarts = random->below(3) == 0 && node.life() != nullptr;
      if (restarts) free_bytes = random->below(16'000);
      // Now and then for so long that it shows whether anything is still written, more often where there would be room.
      auto span_ms = random->below(room == 0 ? 2 : 4) == 0 ? between(*random, 9000, 15'000)
                                                           : between(*random, 200, 4000);
      apply({.action = fault_action::full_disk,
             .who = target_of(node),
             .span = span_ms * millisecond,
             .free_bytes = free_bytes});
      if (restarts) {
        apply({fault_action::kill, target_of(node)});
        node.start();
      }
      if (provoke) provoke();
      return true;
    });
}

void faults::arrange_full_disks(const scenario& what) {
  for (const std::string kind : {"below_reserve", "last_byte"})
    if (auto* random = on(what, kind))
      repeat(*random, kind, 2, [this, random, to_last_byte = kind == "last_byte"] {
        fill_disks(*random, to_last_byte);
        return true;
      });
}

void faults::fill_disks(random_source& random, bool to_last_byte) {
  const auto span = (to_last_byte ? between(random, 500, 8000) : between(random, 5000, 15'000)) * millisecond;
  const auto* first = &any_node(random);
  const auto others_percent = static_cast<uint32_t>(50 * random.below(3));
  // The clients themselves may use up the last space above the reserve, on each node at another moment.
  const bool clients_fill = chance(random, 50);
  const bool hovers = !to_last_byte && chance(random, 40);
  for (auto& node : world_.nodes()) {
    if (!chance(random, others_percent) && &node != first) continue;
    if (hovers) {
      hover_at_reserve(node, random, std::min(end_, world_.now() + span));
      continue;
    }
    const uint64_t reserve = node.settings().disk_reserve_bytes;
    const auto near_reserve = clients_fill ? reserve + random.below(100'000) : reserve / 2;
    apply({.action = fault_action::full_disk,
           .who = target_of(node),
           .span = span,
           .free_bytes = to_last_byte ? 0 : near_reserve});
  }
  if (provoke) provoke();
}

// Another program's files come and go, so the disk crosses its reserve again and again while requests are under way.
void faults::hover_at_reserve(node_place& node, random_source& random, world_time until) {
  if (calm_ || world_.now() > until) return;
  const auto full_for = between(random, 50, 400) * millisecond;
  const auto free_for = between(random, 20, 300) * millisecond;
  apply({.action = fault_action::full_disk,
         .who = target_of(node),
         .span = full_for,
         .free_bytes = node.settings().disk_reserve_bytes / 2});
  world_.time().after(full_for + free_for,
                      [this, &node, &random, until] { hover_at_reserve(node, random, until); });
}

// Damage to the files of partitions; restores.hpp has that of the metadata log.
void faults::arrange_damage(const scenario& what) {
  // These may strike the last copy in sync, so they excuse their partition. Clusters have replica_damage, which does not.
  if (world_.nodes().size() > 1 && what.all_faults) return;
  if (auto* random = on(what, "rot"))
    repeat(*random, "rot", 3, [this, random] { return rot(any_node(*random), *random); });
  struct lie {
    const char* name;
    disk_operation operation;
    disk_fault fault;
  };
  for (auto& kind : {lie{"rot_on_read", disk_operation::read, disk_fault::flip_bit},
                     lie{"lost_write", disk_operation::write, disk_fault::lost_write},
                     lie{"misdirected_write", disk_operation::write, disk_fault::misdirected_write}}) {
    auto* random = on(what, kind.name);
    if (random == nullptr) continue;
    repeat(*random, kind.name, 2, [this, random, kind] {
      any_node(*random).disk().faults().inject(
          {kind.operation, kind.fault, 1 + random->below(20), 1, "/topics/"});
      return false; // not yet
    });
  }
}

bool faults::rot(node_place& node, random_source& random) {
  auto& disk = node.disk();
  auto topics = node.settings().data + "/topics";
  auto logs = disk.names_in(topics);
  if (logs.empty()) return false;
  auto directory = topics + "/" + logs[random.below(logs.size())];
  auto names = disk.names_in(directory);
  if (names.empty()) return false;
  auto path = directory + "/" + names[random.below(names.size())];
  auto bytes = disk.content(path);
  if (!bytes || bytes->empty()) return false;
  on_damage_(path, damage::rot);
  disk.flip_bit(path, random.below(bytes->size() * 8));
  return report(true, "a bit flips in " + path + " of " + node.name());
}

} // namespace pessoa::sim
