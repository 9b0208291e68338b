#include "persistence/log/log_recovery.hpp"

#include "persistence/log/frame_walk.hpp"
#include "persistence/log/journal_replay.hpp"
#include "persistence/log/producer_snapshots.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

bool is_made_after_a_segment(const std::string& name) {
  return name == "epochs" || name == "checkpoint" || name == "state" || name == "high-watermark"
         || parse_file_name(name, index_suffix) || parse_file_name(name, producers_suffix);
}

class log_recovery {
public:
  log_recovery(const log_directory& directory, const log_settings& settings, recovery_report& report)
      : directory_(directory), env_(directory.env()), settings_(settings), report_(report) {}

  result<recovered_log> run(bool clean_stop, const journal_frames& journal, replica_marks& marks) &&;

private:
  result<void> load_state();
  result<void> find_segments(const std::vector<std::string>& names, const journal_frames& journal);
  void compare_with_extent(const journal_frames& journal, offset end, const std::string& found);
  result<void> finish_removals(std::vector<offset>& bases);
  result<void> remove_orphaned_indexes();
  result<void> load_sealed_segments();
  result<bool> load_sealed(segment_entry& sealed, offset next_base);
  result<bool> load_checkpoint();
  result<void> scan_active_segment(const journal_frames& journal);
  result<void> check_for_loss(const scan_result& scan, const journal_frames& journal,
                              const journal_tail& rest);
  result<void> load_epochs(const scan_result& scan);
  result<bool> begins_with_epoch(leader_epoch epoch);
  result<void> load_evicted_epochs(result<epoch_lineage> saved, const scan_result& scan);
  result<void> rebuild_epochs(epoch_lineage earlier = {}, offset from = offset{0});
  result<void> load_producers(offset end);

  void report_loss(const std::string& what) { directory_.report_loss(what, report_); }
  [[nodiscard]] bool has_loss() const { return report_.loss.has_value(); }

  const log_directory& directory_;
  storage_env& env_;
  const log_settings& settings_;
  recovery_report& report_;
  recovered_log found_;
  // Indexes beyond the last segment. Their marks may be the only evidence that the newest segments are lost.
  std::vector<std::shared_ptr<segment>> orphaned_indexes_;
};

result<recovered_log> log_recovery::run(bool clean_stop, const journal_frames& journal,
                                        replica_marks& marks) && {
  PESSOA_CHECK(env_.create_directories(directory_.path()));
  PESSOA_TRY(auto names, env_.list_directory(directory_.path()));
  // Recovery acts on the names that it finds, and cannot undo that: the names must be durable first.
  if (!clean_stop && !names.empty()) PESSOA_CHECK(directory_.sync());
  PESSOA_CHECK(load_state());
  PESSOA_CHECK(marks.load(env_, directory_.path(), names));
  found_.needs_epoch_file = found_.state.has_evicted() || std::ranges::count(names, "epochs") > 0;
  PESSOA_CHECK(find_segments(names, journal));
  if (found_.segments.empty()) return std::move(found_);
  bool clean = false;
  if (clean_stop && journal.entries.empty() && !journal.damage && !has_loss() && !found_.state.truncating) {
    PESSOA_TRY(clean, load_checkpoint());
  }
  PESSOA_CHECK(clean ? load_producers(found_.log_end) : scan_active_segment(journal));
  const auto end = clean ? found_.log_end : journal_tail_from(found_.log_end, journal, found_.state).end;
  compare_with_extent(journal, end, joined("it ends at offset ", end));
  if (!has_loss()) PESSOA_CHECK(remove_orphaned_indexes());
  report_.clean = clean;
  if (clean) PESSOA_PROBE("opened_clean");
  if (has_loss()) PESSOA_PROBE("loss_reported");
  return std::move(found_);
}

result<void> log_recovery::load_state() {
  auto state = directory_.read_state();
  if (state.ok()) {
    found_.state = *state;
    return {};
  }
  auto& failure = state.error();
  if (failure.code == ec::unsupported_version)
    return error{failure.code, directory_.log_name() + ": file 'state': " + failure.message, failure.reason};
  if (failure.code != ec::not_found && failure.code != ec::corrupt_data) return failure;
  if (failure.code == ec::corrupt_data) report_loss("file 'state': " + failure.message);
  return {};
}

// `end` includes the frames that the journal can restore.
void log_recovery::compare_with_extent(const journal_frames& journal, offset end, const std::string& found) {
  const auto& state = found_.state;
  if (!journal.extent || journal.extent->generation < state.generation) return;
  const auto& known = *journal.extent;
  const bool lacks_records = std::max(end, state.local_start()) < known.end;
  const bool lacks_state = known.generation > state.generation || (known.has_state && state == log_state{});
  if (!lacks_records && !lacks_state) return;
  report_.is_shorter = true;
  report_.durable_end = std::max(report_.durable_end, known.end);
  // Without its state, a log would show deleted and aborted records.
  if (journal.may_be_shorter && (!lacks_state || found_.is_new || found_.segments.empty())) return;
  report_loss(lacks_records ? joined(found, ", but offset ", known.end, " was durable")
                            : "its file 'state' is missing or outdated");
}

// -- segments ---

result<void> log_recovery::find_segments(const std::vector<std::string>& names,
                                         const journal_frames& journal) {
  const auto local_start = found_.state.local_start();
  std::vector<offset> bases;
  bool had_content = false;
  for (auto& name : names) {
    if (auto base = parse_file_name(name, segment_suffix)) bases.push_back(*base);
    had_content = had_content || is_made_after_a_segment(name);
    if ((name == rewrite_folder || name == copy_folder) && !has_loss())
      PESSOA_CHECK(env_.remove_tree(directory_.path_of(name)));
  }
  std::sort(bases.begin(), bases.end());
  if (!has_loss()) {
    PESSOA_CHECK(finish_removals(bases));
    if (bases.empty() && had_content) report_loss("all segments are missing");
    if (bases.empty())
      compare_with_extent(journal, journal_tail_from(local_start, journal, found_.state).end,
                          "its files are missing");
    if (!bases.empty() && bases.front() > local_start)
      report_loss("the first segment begins at " + std::to_string(bases.front().value()) + ", the log at "
                  + std::to_string(local_start.value()));
  } else if (!bases.empty()) {
    found_.state.log_start = bases.front(); // the state file is damaged
  }
  // A failed log stays as it is: no file is created.
  if (bases.empty() && has_loss()) return {};
  if (bases.empty()) {
    found_.is_new = true;
    PESSOA_TRY(auto first, directory_.create_segment(local_start));
    found_.segments.push_back(std::move(first));
    return {};
  }
  for (auto base : bases)
    found_.segments.push_back({directory_.segment_at(base), {}});
  for (const auto& name : names) {
    const auto base = parse_file_name(name, index_suffix);
    if (!base || std::ranges::binary_search(bases, *base)) continue;
    if (*base > bases.back() && !found_.state.truncating)
      orphaned_indexes_.push_back(directory_.segment_at(*base));
    else
      PESSOA_CHECK(env_.remove_file(directory_.path_of(name)));
  }
  return load_sealed_segments();
}

result<void> log_recovery::remove_orphaned_indexes() {
  for (const auto& missing : orphaned_indexes_)
    PESSOA_CHECK(missing->remove());
  return {};
}

result<void> log_recovery::finish_removals(std::vector<offset>& bases) {
  auto& state = found_.state;
  // An interrupted truncation: nothing can have been written since.
  while (state.truncating && bases.size() > 1 && bases.back() > state.truncated_to) {
    PESSOA_CHECK(directory_.segment_at(bases.back())->remove());
    bases.pop_back();
  }
  // An interrupted removal from the start, as far as a snapshot covers the producers. The repair removes the
  // rest later.
  if (bases.size() < 2 || bases[1] > state.local_start()) return {};
  PESSOA_TRY(found_.durable_snapshot_end, producer_snapshots{env_, directory_.path()}.sync_newest());
  while (bases.size() > 1 && bases[1] <= state.local_start() && bases[1] <= found_.durable_snapshot_end) {
    PESSOA_CHECK(directory_.segment_at(bases.front())->remove());
    bases.erase(bases.begin());
  }
  return {};
}

// From the end: of the segments that a removal left, only those without a gap to the rest are useful. A power
// loss may bring back some names and not others.
result<void> log_recovery::load_sealed_segments() {
  auto& segments = found_.segments;
  for (size_t i = segments.size() - 1; i-- > 0;) {
    auto next_base = segments[i + 1].base();
    PESSOA_TRY(auto whole, load_sealed(segments[i], next_base));
    if (whole || next_base > found_.state.local_start() || has_loss()) continue;
    for (size_t gone = 0; gone <= i; ++gone)
      PESSOA_CHECK(segments[gone].file->remove());
    segments.drop_first(i + 1);
    break;
  }
  return {};
}

// Whether the segment is whole and reaches the next one. If not, records are lost, unless they were removed
// on purpose.
result<bool> log_recovery::load_sealed(segment_entry& sealed, offset next_base) {
  PESSOA_TRY(auto file, sealed.file->file());
  PESSOA_TRY(auto size, file->size());
  auto& index = sealed.file->index();
  auto end = index.sealed_end();
  if (end && end->position == size && end->at == next_base) {
    sealed.facts = {size, end->at, end->max_time_before, no_timestamp, end->max_append_before};
    sealed.file->release();
    return true;
  }
  // The index is missing or incomplete: it is built again from the frame headers.
  PESSOA_PROBE("index_rebuilt");
  report_.index_rebuilt = true;
  index.keep(0);
  sealed.facts.end = sealed.base();
  segment_tail tail;
  auto add = [&](const frame_view& view, uint64_t position, byte_view) {
    if (view.header.base == next_base) return false;
    tail.add_frame(sealed, view, position, settings_);
    return true;
  };
  PESSOA_TRY(auto walked, walk_frames(*file, directory_.key(), {0, sealed.base(), std::nullopt}, size,
                                      walk_depth::heads, add));
  report_.bytes_read += walked.bytes_read;
  const bool corrupt = walked.defect == frame_defect::false_end;
  if (sealed.facts.end == next_base && walked.position < size && !corrupt && !has_loss()) {
    // An earlier start had copied the tail to a new segment (log_repair.cpp) and was killed before it cut it
    // here. The names were synced when this start began.
    PESSOA_CHECK(file->truncate(walked.position));
    PESSOA_CHECK(file->sync());
    size = walked.position;
  }
  bool damaged = walked.position != size || sealed.facts.end != next_base;
  if (damaged && next_base > found_.state.local_start()) // records below the local start cannot be lost
    report_loss(sealed.file->path() + " is damaged at byte " + std::to_string(walked.position) + " (offset "
                + std::to_string(sealed.facts.end.value()) + "): " + to_string(walked.defect));
  else if (!damaged)
    index.add({next_base, size, sealed.facts.max_time, sealed.facts.last_append, index_kind::end});
  sealed.facts.end = std::min(sealed.facts.end, next_base);
  sealed.file->release();
  return !damaged;
}

// -- the active segment ---

// False if there is no checkpoint that fits the files.
result<bool> log_recovery::load_checkpoint() {
  auto read = directory_.read_checkpoint(found_.state.generation);
  auto& active = found_.segments.active();
  if (!read.ok() || !*read || (*read)->active_base != active.base()) return false;
  auto& checkpoint = **read;
  PESSOA_TRY(auto file, active.file->file());
  PESSOA_TRY(auto size, file->size());
  auto epochs = directory_.read_epochs();
  const bool empty_log = found_.segments.size() == 1 && size == 0 && !found_.state.has_evicted();
  if (size != checkpoint.active_size || checkpoint.log_end < found_.state.local_start()
      || (!epochs.ok() && !empty_log))
    return false;
  if (epochs.ok()) found_.epochs = std::move(*epochs);
  found_.epochs.truncate(checkpoint.log_end);
  active.facts = {size, checkpoint.log_end, checkpoint.max_time, checkpoint.first_append,
                  checkpoint.last_append};
  found_.log_end = checkpoint.log_end;
  if (checkpoint.has_last_crc) found_.tail.last_crc = checkpoint.last_crc;
  auto entries = active.file->index().entries();
  found_.tail.last_indexed = entries.empty() ? 0 : entries.back().position;
  return true;
}

result<void> log_recovery::scan_active_segment(const journal_frames& journal) {
  auto& active = found_.segments.active();
  PESSOA_TRY(auto file, active.file->file());
  PESSOA_TRY(auto file_size, file->size());
  active_scan scanner{directory_.key(), settings_, found_.state, found_.segments, report_};
  PESSOA_TRY(auto from, scanner.choose_start());
  // This reads frames that the scan skips, and may find damage.
  PESSOA_CHECK(load_producers(offset_max));
  PESSOA_TRY(auto scan, scanner.run(from, file_size, journal, found_.producers));
  found_.log_end = active.facts.end;
  found_.tail = scan.tail;
  if (!scan.tail.last_crc
      && from.position > 0) { // nothing was scanned: the chain goes on from the frame before
    PESSOA_TRY(found_.tail.last_crc, last_crc_of(active, directory_.key()));
    PESSOA_TRY(file, active.file->file());
  }
  auto rest = journal_tail_from(found_.log_end, journal, found_.state);
  PESSOA_CHECK(check_for_loss(scan, journal, rest));
  PESSOA_CHECK(load_epochs(scan));
  // A snapshot may cover frames that only the journal has. Beyond those it knows frames that are gone.
  auto restorable_end = std::max(rest.end, found_.state.local_start());
  if (found_.producers.from > restorable_end) PESSOA_CHECK(load_producers(restorable_end));
  if (!epochs_ascend(rest.frames, found_.epochs.last()))
    report_loss("the epochs of the journal's frames go back");
  found_.unclean = unclean_tail{std::move(scan), file_size, std::move(rest.frames)};
  return {};
}

result<void> log_recovery::check_for_loss(const scan_result& scan, const journal_frames& journal,
                                          const journal_tail& rest) {
  auto& path = found_.segments.active().file->path();
  auto durable_end = std::max(scan.durable_end, rest.durable_end);
  // The last clean stop recorded where the log ended. If records below that are gone, every start must report
  // the loss, also if an earlier one reported it and was killed.
  PESSOA_TRY(auto checkpoint, directory_.read_checkpoint(found_.state.generation));
  if (checkpoint) durable_end = std::max(durable_end, checkpoint->log_end);
  for (const auto& missing : orphaned_indexes_)
    durable_end = std::max(durable_end, missing->index().durable_mark().value_or(offset{0}));
  report_.durable_end = std::max(report_.durable_end, durable_end);
  report_.journal_is_damaged = !journal.lost.empty();
  if (durable_end > rest.end && durable_end > found_.state.local_start())
    report_loss(path + " ends at byte " + std::to_string(scan.end.position) + " (offset "
                + std::to_string(found_.log_end.value()) + ": " + scan.stop_reason + "), but offset "
                + std::to_string(durable_end.value()) + " was durable"
                + (journal.lost.empty() ? "" : ", and the journal's copy is damaged"));
  if (scan.contradiction)
    report_loss(path + " at byte " + std::to_string(scan.end.position) + ": " + scan.contradiction);
  if (knows_later_truncation(journal, found_.state))
    report_loss("the journal knows of a truncation that the log does not");
  if (journal.damage) report_loss(*journal.damage);
  return {};
}

// -- derived state ---

// Epochs below the scan come from the file, later ones from the frames.
result<void> log_recovery::load_epochs(const scan_result& scan) {
  auto saved = directory_.read_epochs();
  if (!saved.ok() && saved.error().code == ec::unsupported_version)
    return error{ec::unsupported_version,
                 directory_.log_name() + ": file 'epochs': " + saved.error().message};
  if (found_.state.has_evicted()) return load_evicted_epochs(std::move(saved), scan);
  // Whether the scan covered the whole log: epochs below its start are never asked for.
  bool all_scanned = scan.from <= std::max(found_.segments[0].base(), found_.state.local_start());
  auto merged = saved.ok() ? *saved : epoch_lineage{};
  if (!found_.needs_epoch_file && !all_scanned && !scan.epochs.empty()) {
    const auto epoch = scan.epochs.front().epoch;
    PESSOA_TRY(const auto is_first, begins_with_epoch(epoch));
    if (is_first) merged.note(epoch, found_.segments[0].base());
  }
  merged.truncate(scan.from);
  const bool contradicts =
      !scan.epochs.empty() && !merged.starts().empty() && scan.epochs.front().epoch < merged.last();
  if (contradicts || (merged.starts().empty() && !all_scanned)) return rebuild_epochs();
  for (auto& start : scan.epochs)
    merged.note(start.epoch, start.start);
  found_.epochs_saved =
      saved.ok() ? *saved == merged : merged.starts().size() <= (found_.needs_epoch_file ? 0U : 1U);
  found_.epochs = std::move(merged);
  return {};
}

// Epochs never go back, so all frames between the first one and another of its epoch have that epoch too.
result<bool> log_recovery::begins_with_epoch(leader_epoch epoch) {
  const auto& first = found_.segments[0];
  PESSOA_TRY(const auto file, first.file->file());
  PESSOA_TRY(const auto head, read_frame_head(*file, directory_.key(), 0, first.base()));
  report_.bytes_read += head.bytes_read;
  return head.view && head.view->header.epoch == epoch;
}

// Only the file knows the epochs of evicted records.
result<void> log_recovery::load_evicted_epochs(result<epoch_lineage> saved, const scan_result& scan) {
  const bool stale =
      !saved && saved.error().code == ec::not_found && env_.exists(directory_.path_of(stale_epochs_file));
  if (stale) saved = directory_.read_epochs(stale_epochs_file);
  if (!saved) {
    if (saved.error().code != ec::not_found && saved.error().code != ec::corrupt_data) return saved.error();
    report_loss("file 'epochs', which the evicted records need: " + saved.error().message);
    return {};
  }
  const auto local_start = found_.state.local_start();
  if (stale) return rebuild_epochs(std::move(*saved), local_start);
  const auto from = std::max(scan.from, local_start);
  auto merged = *saved;
  merged.truncate(from);
  for (const auto& begun : scan.epochs) {
    if (begun.start < from) continue;
    if (begun.epoch < merged.last()) return rebuild_epochs(std::move(*saved), local_start);
    merged.note(begun.epoch, begun.start);
  }
  found_.epochs_saved = *saved == merged;
  found_.epochs = std::move(merged);
  return {};
}

// Those below `from` are taken from `earlier`.
result<void> log_recovery::rebuild_epochs(epoch_lineage earlier, offset from) {
  auto& epochs = found_.epochs;
  epochs = std::move(earlier);
  epochs.truncate(from);
  found_.epochs_saved = false;
  for (auto& entry : found_.segments) {
    bool ascends = true;
    auto note = [&](const frame_view& view, uint64_t, byte_view) {
      if (view.header.base < from) return true;
      ascends = view.header.epoch >= epochs.last();
      if (ascends) epochs.note(view.header.epoch, view.header.base);
      return ascends;
    };
    PESSOA_TRY(auto file, entry.file->file());
    PESSOA_TRY(auto walked, walk_frames(*file, directory_.key(), {0, entry.base(), std::nullopt},
                                        entry.facts.size, walk_depth::heads, note));
    report_.bytes_read += walked.bytes_read;
    if (walked.position != entry.facts.size)
      report_loss(entry.file->path() + " is damaged at byte " + std::to_string(walked.position) + ": "
                  + (ascends ? to_string(walked.defect) : "an epoch goes back"));
  }
  return {};
}

result<void> log_recovery::load_producers(offset end) {
  PESSOA_TRY(found_.producers, replay_producers(directory_, found_.segments, found_.state, end, report_));
  return {};
}

} // namespace

result<recovered_log> recover_log(const log_directory& directory, const log_settings& settings,
                                  bool clean_stop, const journal_frames& journal, replica_marks& marks,
                                  recovery_report& report) {
  return log_recovery{directory, settings, report}.run(clean_stop, journal, marks);
}

} // namespace pessoa::persistence
