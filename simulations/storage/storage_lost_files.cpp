// A file is emptied, halved or deleted after a kill: no acknowledged record may be missing without a report.
#include "persistence/log/log_files.hpp"
#include "persistence/log/log_salvage.hpp"
#include "schema/base/joined.hpp"
#include "simulations/storage/storage_world.hpp"

#include <string>
#include <vector>

namespace pessoa::sim {

using persistence::open_mode;

void storage_world::check_lost_file() {
  // Without faults, because the files of evidence may lose what was written just before one.
  for (auto steps = 5 + losses.below(80); steps > 0; --steps) {
    pass_time(std::chrono::milliseconds{losses.below(100)});
    if (!pool->idle() && losses.below(3) != 0)
      pool->step();
    else
      act();
  }
  die(crash_kind::kill);
  const auto owner = losses.below(logs.size() + 2);
  const bool is_journal = owner == logs.size();
  const auto what = lose_file(owner < logs.size() ? path(logs[owner]) : is_journal ? "data/journal" : "data");

  make_pool();
  if (!open_directory()) fail("a_start_succeeds", "it did not, after " + what);
  for (size_t i = 0; i < logs.size(); ++i) {
    auto& log = logs[i];
    persistence::recovery_report report;
    const auto opened = open_log(log, false, report);
    const bool is_reported = !opened || report.loss;
    if (is_reported && owner != i && !is_journal)
      fail("no_loss_without_damage", joined(name(log), " reports a loss after ", what));
    if (!is_reported && (*opened)->log_end() < log.model.acked_end)
      fail("what_is_missing_is_reported",
           joined(name(log), " ends at ", (*opened)->log_end(), ", acknowledged was ", log.model.acked_end,
                  ", after ", what));
    if (!is_reported && (*opened)->log_start() < log.model.log_start)
      fail("the_log_begins_where_it_should", joined(name(log), " has deleted records again, after ", what));
    outcome.losses_reported += is_reported ? 1 : 0;
    if (is_reported && owner == i) check_salvage(log, what);
  }
}

void storage_world::check_salvage(const hosted& log, const std::string& what) {
  const auto& model = log.model;
  service->recovered_in_vain(model.key);
  auto journal = service->recovered(model.key);
  journal.extent = extents->find(model.key);
  auto options = log_options;
  options.extents = nullptr;
  persistence::recovery_report report;
  const auto copy =
      persistence::partition_log::open(disk.env(), path(log) + ".tmp", model.key, options, false, {}, report)
          .value();
  copy->begin_anew(model.local_start()).value();
  const auto lost =
      persistence::salvage_log(disk.env(), path(log), journal, model.acked_end, time.wall(), *copy);
  if (!lost) fail("a_rebuilt_log_names_its_gaps", joined(to_string(lost.error()), ", after ", what));
  for (const auto& batch : model.batches) {
    const auto covers = [&batch](const auto& gap) { return gap.from <= batch.base && batch.next <= gap.end; };
    if (batch.base < model.local_start() || batch.next > model.acked_end
        || std::ranges::any_of(*lost, covers))
      continue;
    if (const auto read = copy->read(batch.base, batch.next, batch.data.size());
        !read || !same_bytes(read->data, batch.data))
      fail("a_rebuilt_log_names_its_gaps", joined(name(log), " lacks offset ", batch.base, ", after ", what));
  }
}

std::string storage_world::lose_file(const std::string& folder) {
  std::vector<std::string> files;
  for (const auto& each : disk.names_in(folder))
    if (each != "identity" && disk.content(joined(folder, "/", each)))
      files.push_back(joined(folder, "/", each));
  if (files.empty()) return "nothing was lost";
  const auto kind = losses.below(folder == "data" ? 3 : 7);
  if (kind == 4) {
    disk.remove(folder);
    return folder + " was deleted";
  }
  auto file = files[losses.below(files.size())];
  if (kind == 3) {
    for (const auto& each : files)
      if (each.ends_with(persistence::segment_suffix)) file = each;
    if (const auto index = file.substr(0, file.rfind('.')).append(persistence::index_suffix);
        disk.content(index))
      disk.remove(index);
  }
  // Its loss shows only in a log whose start has moved, so it is drawn more often.
  if (const auto state = folder + "/state"; kind >= 5 && disk.content(state)) file = state;
  if (kind >= 2) {
    disk.remove(file);
    return file + " was deleted";
  }
  const auto opened = disk.env().open_file(file, open_mode::read_write).value();
  opened->truncate(kind * opened->size().value() / 2).value();
  return file + (kind == 0 ? " was emptied" : " was halved");
}

} // namespace pessoa::sim
