#include "persistence/commit/journal.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

// A small round that makes a file longer writes zeros behind itself. The syncs of the next rounds then find
// their blocks and the file's length on the disk, as in a spare. Larger rounds would gain less than the
// zeros cost.
constexpr size_t zeros_ahead_max = 256u << 10;
constexpr size_t rounds_ahead_min = 8;
constexpr uint64_t file_bytes_of_few_logs = 8U << 20;

byte_view zeros_behind(uint64_t round_bytes, uint64_t file_bytes, uint64_t file_bytes_max) {
  static const std::vector<uint8_t> zeros(zeros_ahead_max);
  // At most as many as the file has bytes, so that a quiet node keeps a small journal.
  auto size = std::min({zeros_ahead_max, file_bytes, file_bytes_max - std::min(file_bytes, file_bytes_max)});
  return byte_view{zeros}.first(size >= rounds_ahead_min * round_bytes ? size : 0);
}

bool is_interrupted(const result<void>& write) { return !write && write.error().code == ec::unknown_result; }

} // namespace

journal::journal(storage_env& env, std::string directory, journal_manifest& manifest, const clock& time,
                 uint64_t next_number, uint64_t previous_bytes, limits sizes)
    : env_(env), directory_(std::move(directory)), manifest_(manifest), time_(time), sizes_(sizes),
      next_number_(next_number), previous_bytes_(previous_bytes) {}

result<void> journal::remove_old_spares(storage_env& env, const std::string& directory) {
  PESSOA_TRY(auto names, env.list_directory(directory));
  for (auto& name : names)
    if (is_spare_journal_file(name)) PESSOA_CHECK(env.remove_file(directory + "/" + name));
  return {};
}

bool journal::usable() const {
  std::lock_guard lock{mutex_};
  return !broken_;
}
std::optional<error> journal::failure() const {
  const std::lock_guard lock{mutex_};
  return broken_ || bytes_ < sizes_.bytes_max ? broken_ : stuck_;
}
bool journal::full() const {
  std::lock_guard lock{mutex_};
  return bytes_ >= sizes_.bytes_max;
}
uint64_t journal::bytes() const {
  std::lock_guard lock{mutex_};
  return bytes_;
}

// -- append ---

bool journal::has_room(uint64_t bytes) const {
  const std::lock_guard lock{mutex_};
  const auto* to = broken_ ? nullptr : open_file();
  return to != nullptr && to->size + bytes <= to->room;
}

result<void> journal::make_room(uint64_t bytes) {
  if (has_room(bytes)) return {};
  const std::lock_guard one{append_};
  const auto to = file_to_write();
  if (!to) return note_failure(to.error());
  const auto end = (*to)->size + bytes;
  if (end <= (*to)->room) return {};
  return (*to)->open->reserve(bytes + zeros_behind(0, end, sizes_.file_bytes_max).size());
}

result<uint64_t> journal::append(std::vector<entry>& round) {
  std::lock_guard one{append_};
  auto written = write(round);
  return written.ok() ? written : note_failure(written.error());
}

// Any part of the failed write may lie behind the newest file's records, so the next round begins another file.
error journal::note_failure(const error& why) {
  const std::lock_guard lock{mutex_};
  if (why.code != ec::disk_full && !broken_) broken_ = why;
  if (!files_.empty()) files_.back()->open.reset();
  return why;
}

void journal::record_durable_bytes() {
  std::unique_lock lock{mutex_};
  if (files_.empty()) return;
  const auto number = files_.back()->number;
  const journal_file_extent extent{files_.back()->room, files_.back()->size};
  lock.unlock();
  manifest_.raise(number, extent);
}

bool journal::start_append(std::vector<entry>& round, async_writer& writer, std::function<void()> ended) {
  const std::unique_lock one{append_, std::try_to_lock};
  if (!one) return false;
  std::unique_lock lock{mutex_};
  auto* to = broken_ ? nullptr : open_file();
  lock.unlock();
  if (to == nullptr) return false;
  const auto encoded = encode(round, *to);
  if (!encoded || !to->open->start_append(parts_, to->room, writer, std::move(ended))) return false;
  PESSOA_PROBE("journal_written_asynchronously");
  const std::lock_guard starting{started_mutex_};
  started_ = {*encoded, std::move(round), &writer};
  return true;
}

bool journal::can_finish_at_once() {
  const std::unique_lock finishing{started_mutex_, std::try_to_lock};
  return finishing && (!started_ || !is_interrupted(started_->writer->wait()));
}

result<uint64_t> journal::finish_append() {
  await_started_append();
  const std::lock_guard finishing{started_mutex_};
  return *std::exchange(outcome_, std::nullopt);
}

// Every other write calls it first, because the next record is chained to the started ones, and shares a block with them.
void journal::await_started_append() {
  const std::lock_guard finishing{started_mutex_};
  auto started = std::exchange(started_, std::nullopt);
  if (!started) return;
  auto synced = started->writer->wait();
  if (is_interrupted(synced)) synced = started->encoded.to->open->repeat_started_append();
  if (synced) {
    note_synced(started->encoded, started->entries, started->encoded.to->room);
    outcome_ = started->encoded.bytes;
    return;
  }
  outcome_ = note_failure(synced.error());
}

bool journal::has_few_logs(const file& which) const {
  return sizes_.few_logs > 0 && which.holds.size() <= sizes_.few_logs;
}

journal::file* journal::open_file() const {
  if (files_.empty()) return nullptr;
  auto& newest = *files_.back();
  const bool ends_early =
      has_few_logs(newest) && newest.size >= std::max(file_bytes_of_few_logs, newest.room / 8 * 7);
  return newest.open && newest.size < sizes_.file_bytes_max && !ends_early ? &newest : nullptr;
}

// Requires: append_ held, and no append is started.
result<journal::file*> journal::file_to_write() {
  {
    const std::lock_guard lock{mutex_};
    if (broken_) return *broken_;
    if (auto* to = open_file()) return to;
  }
  PESSOA_CHECK(begin_file());
  const std::lock_guard lock{mutex_};
  return files_.back().get();
}

// Requires: as file_to_write().
result<uint64_t> journal::write(std::vector<entry>& round) {
  PESSOA_TRY(auto* const to, file_to_write());
  PESSOA_TRY(const auto encoded, encode(round, *to));
  const auto end = to->size + encoded.bytes;
  const auto zeros = end > to->room ? zeros_behind(encoded.bytes, end, sizes_.file_bytes_max) : byte_view{};
  PESSOA_TRY(const auto written_end, to->open->append(parts_, zeros));
  PESSOA_CHECK(to->open->sync());
  note_synced(encoded, round, std::max(to->room, written_end));
  record_durable_bytes();
  return encoded.bytes;
}

// Into `parts_`. Requires: as write(), so that the file's size and chain stay.
result<journal::encoded_round> journal::encode(std::vector<entry>& round, file& to) {
  headers_.assign(round.size() * journal_record_header_size, 0);
  parts_.clear();
  encoded_round out{&to, 0, to.last_crc};
  for (size_t i = 0; i < round.size(); ++i) {
    auto& record = round[i].record;
    uint64_t length = journal_record_header_size;
    uint32_t frames_crc = 0;
    for (auto& piece : round[i].frames) {
      length += piece.size();
      frames_crc = crc32c(piece, frames_crc);
    }
    if (length > UINT32_MAX)
      return error{ec::internal, "a journal record of " + std::to_string(length) + " bytes"};
    record.length = static_cast<uint32_t>(length);
    record.durable_bytes = to.size;
    record.file_number = to.number;
    record.previous_crc = out.last_crc;
    record.tag = to.tag;
    record.frames_crc = frames_crc;
    auto* at = headers_.data() + i * journal_record_header_size;
    encode_journal_record(record, at);
    out.last_crc = record.crc;
    parts_.emplace_back(at, journal_record_header_size);
    for (auto& piece : round[i].frames)
      parts_.push_back(piece.view());
    out.bytes += length;
  }
  // Before the write: a failed write may have reached the disk.
  std::lock_guard lock{mutex_};
  for (auto& entry : round)
    if (entry.record.kind == journal_kind::frames) to.holds[entry.record.key] = true;
  PESSOA_PROBE("journal_written");
  return out;
}

void journal::note_synced(const encoded_round& encoded, std::vector<entry>& round, uint64_t room) {
  auto* to = encoded.to;
  std::lock_guard lock{mutex_};
  to->size += encoded.bytes;
  to->last_crc = encoded.last_crc;
  bytes_ += room - to->room;
  to->room = room;
  for (auto& entry : round) {
    auto& key = entry.record.key;
    if (entry.record.kind == journal_kind::forget) {
      for (auto& f : files_) {
        f->leans.erase(key);
        f->holds.erase(key);
      }
      continue;
    }
    to->leans[key] = {entry.record.end, entry.log};
  }
}

result<void> journal::begin_file() {
  journal_file_header header;
  header.tag = static_cast<uint32_t>(time_.now().time_since_epoch().count()) | 1; // 0 is that of version 1
  std::optional<spare> old;
  {
    std::lock_guard lock{mutex_};
    header.number = next_number_;
    header.previous_bytes = files_.empty() ? previous_bytes_ : files_.back()->size;
    if (!spares_.empty() && spares_.back().number >= purge_end_) {
      old = spares_.back();
      spares_.pop_back();
    }
  }
  auto data = encode_journal_file_header(header);
  auto made = std::make_unique<file>();
  made->number = header.number;
  made->tag = header.tag;
  made->size = data.size();
  made->room = old ? old->room : data.size();
  made->last_crc = header.crc;
  auto opened = make_file(data, header.number, old);
  if (!opened && old) (void)env_.remove_file(spare_path(old->number)); // no purge would know of it
  if (!opened && opened.error().code == ec::disk_full) {               // the next attempt needs the name
    if (auto removed = env_.remove_file(path(header.number)); !removed)
      return error{ec::storage_failed, removed.error().message};
  }
  if (!opened) return opened.error();
  made->open = std::make_unique<direct_appender>(std::move(*opened), data);
  if (auto named = env_.sync_directory(directory_); !named)
    return error{ec::storage_failed, named.error().message};
  marker_.create();
  manifest_.add(made->number, {made->room, made->size});
  std::lock_guard lock{mutex_};
  ++next_number_;
  bytes_ += made->room;
  if (!files_.empty()) files_.back()->open.reset();
  files_.push_back(std::move(made));
  return {};
}

result<std::unique_ptr<random_file>> journal::make_file(byte_view header, uint64_t number,
                                                        const std::optional<spare>& old) {
  PESSOA_TRY(auto made, old ? env_.open_file(spare_path(old->number), open_mode::read_write)
                            : env_.open_file(path(number), open_mode::create_new));
  PESSOA_CHECK(made->write_at(0, header));
  PESSOA_CHECK(made->sync());
  if (!old) return made;
  // It gets the name of a journal file only with a header that disowns what it holds.
  PESSOA_PROBE("journal_written_over");
  made.reset();
  PESSOA_CHECK(env_.rename(spare_path(old->number), path(number)));
  return env_.open_file(path(number), open_mode::read_write);
}

// -- trim ---

bool journal::wants_trim() const {
  std::lock_guard lock{mutex_};
  if (stuck_ || files_.size() < 2) return false;
  if (has_few_logs(*files_.front())) return true;
  auto& newest = *files_.back();
  // Trimming begins with the file that will make the journal half full.
  if (bytes_ - newest.room + std::max(newest.room, sizes_.file_bytes_max) < sizes_.bytes_max / 2)
    return false;
  auto& oldest = *files_.front();
  if (oldest.leans.empty() || bytes_ >= sizes_.bytes_max / 4 * 3) return true;
  // The oldest file's logs are synced at the pace at which the newest file fills. A thousand syncs in a row would
  // slow every commit down for seconds.
  auto room_left = sizes_.file_bytes_max - std::min(newest.size, sizes_.file_bytes_max);
  return oldest.leans.size() * sizes_.file_bytes_max >= oldest.holds.size() * room_left;
}

result<bool> journal::trim_step() {
  std::lock_guard one{trim_};
  {
    std::lock_guard lock{mutex_};
    if (files_.size() < 2) return false; // the newest is being written
  }
  return step(true);
}

// Requires: trim_ held, a file that no round writes to.
result<bool> journal::step(bool keep_spares) {
  file* oldest;
  for (;;) {
    std::optional<std::pair<partition_key, lean>> behind;
    {
      std::lock_guard lock{mutex_};
      oldest = files_.front().get();
      // Without this file, frames in older files that cannot be removed yet would come back.
      if (oldest->forgets_older) return false;
      if (!oldest->leans.empty()) behind = *oldest->leans.begin();
    }
    if (!behind) break;
    // A log that was truncated meanwhile never reaches that end. But a sync covers all that was written
    // before it, and these frames were.
    auto known = behind->second.log->synced_end();
    bool must_sync = !known.ok() || *known < behind->second.end;
    if (must_sync && !behind->second.written_back) write_back_next_logs(*oldest);
    auto synced = must_sync ? behind->second.log->sync() : known;
    std::lock_guard lock{mutex_};
    if (!synced.ok()) {
      // Only the journal has its frames, so the file stays: until they have room, or else until the next start.
      if (synced.error().code != ec::disk_full) stuck_ = synced.error();
      return synced.error();
    }
    oldest->leans.erase(behind->first);
    if (must_sync) return true;
  }
  PESSOA_CHECK(remove(*oldest, keep_spares));
  std::lock_guard lock{mutex_};
  PESSOA_PROBE("journal_trimmed");
  previous_bytes_ = oldest->size;
  bytes_ -= oldest->room;
  files_.pop_front();
  return true;
}

void journal::write_back_next_logs(file& oldest) {
  constexpr size_t logs_max = 64;
  std::vector<lean> next;
  {
    std::lock_guard lock{mutex_};
    for (auto at = oldest.leans.begin(); at != oldest.leans.end() && next.size() < logs_max; ++at) {
      at->second.written_back = true;
      next.push_back(at->second);
    }
  }
  for (const auto& each : next)
    if (auto known = each.log->synced_end(); known.ok() && *known < each.end) each.log->start_write_back();
}

// Durably and in order: a file that came back after a crash could bring back a deleted log.
result<void> journal::remove(const file& oldest, bool keep_spare) {
  bool is_last = false; // only in flush() and purge_step()
  {
    std::lock_guard lock{mutex_};
    is_last = files_.size() == 1;
    auto all = bytes_;
    for (auto& s : spares_)
      all += s.room;
    keep_spare = keep_spare && !broken_ && all <= sizes_.bytes_max;
  }
  PESSOA_CHECK(manifest_.remove(oldest.number));
  if (is_last) PESSOA_CHECK(marker_.remove());
  if (!keep_spare) {
    PESSOA_CHECK(env_.remove_file(path(oldest.number)));
    return env_.sync_directory(directory_);
  }
  PESSOA_CHECK(env_.rename(path(oldest.number), spare_path(oldest.number)));
  PESSOA_CHECK(env_.sync_directory(directory_));
  std::lock_guard lock{mutex_};
  spares_.push_back({oldest.number, oldest.room});
  return {};
}

bool journal::remove_spares() {
  std::vector<spare> all;
  {
    std::lock_guard lock{mutex_};
    all.swap(spares_);
  }
  // A file that cannot be removed only takes space; the next start tries again.
  for (auto& s : all)
    (void)env_.remove_file(spare_path(s.number));
  return !all.empty();
}

result<void> journal::flush() {
  std::lock_guard trim{trim_};
  std::lock_guard write{append_};
  await_started_append();
  remove_spares();
  for (;;) {
    {
      std::lock_guard lock{mutex_};
      if (files_.empty()) return {};
      files_.back()->open.reset(); // the next round begins another
    }
    PESSOA_TRY(auto more, step(false));
    if (!more) return needed_by_next_start();
  }
}

error journal::needed_by_next_start() const {
  return {ec::storage_failed,
          directory_ + " is kept for the next start, because a replica could not be opened"};
}

// -- purge ---

void journal::begin_purge() {
  const std::lock_guard write{append_};
  await_started_append();
  const std::lock_guard lock{mutex_};
  purge_end_ = next_number_;
  if (!files_.empty()) files_.back()->open.reset(); // the next round begins another
}

result<bool> journal::purge_step() {
  const std::lock_guard one{trim_};
  std::unique_lock lock{mutex_};
  if (!spares_.empty() && spares_.front().number < purge_end_) {
    const auto number = spares_.front().number;
    lock.unlock();
    PESSOA_CHECK(env_.remove_file(spare_path(number)));
    PESSOA_CHECK(env_.sync_directory(directory_));
    PESSOA_PROBE("journal_spare_purged");
    lock.lock();
    std::erase_if(spares_, [number](const spare& each) { return each.number == number; });
    return true;
  }
  if (files_.empty() || files_.front()->number >= purge_end_) return false;
  PESSOA_ASSERT(files_.front()->open == nullptr, files_.front()->number);
  const bool is_last = files_.size() == 1;
  lock.unlock();
  // The marker goes with the last file, so no round may begin another meanwhile. None has since the purge began.
  std::unique_lock write{append_, std::defer_lock};
  if (is_last) write.lock();
  PESSOA_PROBE("journal_purged");
  PESSOA_TRY(const bool has_moved, step(false));
  if (!has_moved) return needed_by_next_start();
  return true;
}

result<void> journal::remove_marker_if_unused() {
  const std::lock_guard write{append_};
  if (const std::lock_guard lock{mutex_}; !files_.empty()) return {};
  return marker_.remove();
}

void journal::old_files_are_gone() {
  std::lock_guard lock{mutex_};
  for (auto& f : files_)
    f->forgets_older = false;
}

result<void> journal::forget(const partition_key& key, segment_sync& log, bool held_before) {
  PESSOA_TRY([[maybe_unused]] auto synced, log.sync());
  return forget(key, held_before);
}

void journal::abandon(const partition_key& key) {
  const std::lock_guard one{trim_};
  const std::lock_guard lock{mutex_};
  for (auto& each : files_)
    each->leans.erase(key);
}

result<void> journal::forget(const partition_key& key, bool held_before) {
  std::unique_lock one{append_};
  await_started_append();
  bool held = held_before;
  std::optional<error> broken;
  {
    std::lock_guard lock{mutex_};
    for (auto& f : files_)
      held = held || f->holds.count(key) > 0;
    broken = broken_;
  }
  if (!held) return {};
  if (!broken) {
    std::vector<entry> round(1);
    round[0].record.kind = journal_kind::forget;
    round[0].record.key = key;
    auto written = write(round);
    if (written.ok()) {
      std::lock_guard lock{mutex_};
      files_.back()->forgets_older = files_.back()->forgets_older || held_before;
      return {};
    }
    broken = note_failure(written.error());
  }
  // No `forget` can be written to it, so its files must be removed; those of an earlier process that
  // recovery still needs cannot.
  if (held_before) return *broken;
  one.unlock();
  return flush();
}

} // namespace pessoa::persistence
