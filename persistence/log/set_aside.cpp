#include "persistence/log/set_aside.hpp"

#include "persistence/data_directory.hpp"
#include "persistence/log/frame.hpp"
#include "persistence/log/journal_replay.hpp"
#include "persistence/log/log_directory.hpp"
#include "persistence/log/log_files.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::persistence {

namespace {

constexpr size_t piece_bytes = 1 << 20;
constexpr size_t topic_bytes_max = 4096;
constexpr const char* unchecked_mark = "/unchecked";

std::optional<set_aside_store::entry> parse_name(const std::string& name) {
  auto dot = name.find('.');
  if (dot == std::string::npos) return std::nullopt;
  auto key = parse_partition_name(std::string_view{name}.substr(0, dot));
  int64_t time = 0;
  auto [end, failed] = std::from_chars(name.data() + dot + 1, name.data() + name.size(), time);
  if (!key || failed != std::errc{} || end != name.data() + name.size()) return std::nullopt;
  return set_aside_store::entry{name, *key, timestamp{time}};
}

result<void> copy_tail(const partition_log& log, offset from, random_file& to) {
  uint64_t size = 0;
  for (auto end = log.log_end(); from < end;) {
    PESSOA_TRY(auto piece, log.read(from, end, piece_bytes));
    if (piece.next <= from) return error{ec::corrupt_data, log.directory() + " cannot be read to its end"};
    PESSOA_CHECK(to.write_at(size, piece.data));
    size += piece.data.size();
    from = piece.next;
  }
  return to.sync();
}

result<std::vector<uint8_t>> read_part(const random_file& file, uint64_t at, size_t size) {
  std::vector<uint8_t> out(size);
  PESSOA_TRY(auto got, file.read_at(at, out.data(), out.size()));
  out.resize(got);
  return out;
}

// Each of these reads the batch or frame at `at`, and returns its length; 0 if there is no intact one.
result<size_t> visit_batch(const random_file& file, uint64_t at, const timed_batch_visitor& visit) {
  PESSOA_TRY(auto head, read_part(file, at, batch_header_size));
  auto header = parse_batch_header(head);
  if (!header || header->size() > framed_batch_bytes_max) return size_t{0};
  PESSOA_TRY(auto batch, read_part(file, at, header->size()));
  if (batch.size() != header->size() || !batch_crc_matches(batch)) return size_t{0};
  visit(*header, batch, no_timestamp);
  return batch.size();
}

result<size_t> visit_frame(const random_file& file, uint64_t at, const partition_key& key,
                           const timed_batch_visitor& visit) {
  frame_view view;
  PESSOA_TRY(auto head, read_part(file, at, frame_head_size));
  if (parse_frame_head(head, key, view) != frame_defect::none) return size_t{0};
  PESSOA_TRY(auto frame, read_part(file, at, view.header.frame_length));
  if (parse_frame(frame, key, view) != frame_defect::none) return size_t{0};
  visit(view.batch, byte_view{frame}.subspan(frame_header_size, view.header.batch_length),
        view.header.append_time);
  return frame.size();
}

enum class on_read_error : uint8_t { fail, skip };

// Returns how many bytes are damaged.
result<uint64_t> visit_file(storage_env& env, const std::string& path, bool framed, const partition_key& key,
                            const timed_batch_visitor& visit, on_read_error reaction = on_read_error::fail) {
  PESSOA_TRY(auto file, env.open_file(path, open_mode::read));
  PESSOA_TRY(auto size, file->size());
  uint64_t damaged = 0;
  for (uint64_t at = 0; at < size;) {
    const auto visited = framed ? visit_frame(*file, at, key, visit) : visit_batch(*file, at, visit);
    if (!visited && reaction == on_read_error::fail) return visited.error();
    auto length = visited ? *visited : 0;
    if (length == 0) { // the next intact one may begin anywhere
      length = framed ? frame_alignment : 1;
      damaged += length;
    }
    at += length;
  }
  return damaged;
}

timed_batch_visitor raising(log_tip& tip) {
  return [&tip](const batch_header& header, byte_view /*batch*/, timestamp /*append_time*/) {
    tip = {std::max(tip.last_epoch, header.epoch), std::max(tip.end, header.next_offset())};
  };
}

// Behind the last intact frame of the newest segment. One that cannot be read counts as empty.
result<log_tip> tip_of_segments(storage_env& env, const std::string& folder, const partition_key& key) {
  PESSOA_TRY(const auto names, env.list_directory(folder));
  log_tip tip;
  // The segments after the last frame say only where the log ends.
  for (auto name = names.rbegin(); name != names.rend() && tip.last_epoch == no_epoch; ++name) {
    const auto base = parse_file_name(*name, segment_suffix);
    if (!base) continue;
    tip.end = std::max(tip.end, *base);
    static_cast<void>(visit_file(env, folder + "/" + *name, true, key, raising(tip)));
  }
  return tip;
}

// A truncation has ended the frames of earlier generations.
std::vector<uint8_t> batches_from(offset begin, const journal_frames& journal) {
  std::vector<uint8_t> batches;
  for (const auto& each : journal.entries) {
    const auto batch = each.frame.batch.view();
    const auto header = parse_batch_header(batch);
    if (header && header->base_offset >= begin && each.generation == journal.entries.back().generation)
      batches.insert(batches.end(), batch.begin(), batch.end());
  }
  return batches;
}

} // namespace

result<void> set_aside_store::load() {
  auto names = env_.list_directory(path_);
  if (!names) return names.error().code == ec::not_found ? result<void>{} : names.error();
  std::lock_guard lock{mutex_};
  for (auto& name : *names)
    if (auto found = parse_name(name)) {
      entries_.emplace(name, *found);
      if (env_.exists(path_of(name) + unchecked_mark)) unchecked_.insert(name);
    }
  return {};
}

std::vector<set_aside_store::entry> set_aside_store::entries() const {
  std::lock_guard lock{mutex_};
  std::vector<entry> out;
  for (auto& [name, one] : entries_)
    out.push_back(one);
  return out;
}

result<set_aside_store::entry> set_aside_store::prepare(const partition_key& key, timestamp now) {
  PESSOA_CHECK(create_directories_durably(env_, path_));
  for (;; now = now + 1) {
    auto name = to_string(key) + "." + std::to_string(now.value());
    if (!env_.exists(path_of(name))) return entry{name, key, now};
  }
}

result<std::string> set_aside_store::publish(const std::string& folder, const entry& added) {
  PESSOA_CHECK(env_.rename(folder, path_of(added.name)));
  {
    std::lock_guard lock{mutex_};
    entries_.emplace(added.name, added);
  }
  PESSOA_CHECK(env_.sync_directory(path_));
  return added.name;
}

result<std::string>
set_aside_store::write_entry(const partition_key& key, const std::string& topic, timestamp now,
                             const std::function<result<void>(const std::string& folder)>& fill) {
  PESSOA_TRY(auto added, prepare(key, now));
  // One name for each partition, so that the next attempt replaces what a crash has left.
  auto unfinished = path_of(to_string(key) + ".tmp");
  auto write = [&]() -> result<std::string> {
    PESSOA_CHECK(env_.remove_tree(unfinished));
    PESSOA_CHECK(env_.create_directories(unfinished));
    PESSOA_CHECK(fill(unfinished));
    PESSOA_CHECK(replace_file(env_, unfinished + "/topic", as_bytes(topic))); // syncs the folder too
    return publish(unfinished, added);
  };
  auto name = write();
  if (!name) (void)env_.remove_tree(unfinished);
  return name;
}

result<std::string> set_aside_store::save_tail(const partition_log& log, offset from,
                                               const std::string& topic, timestamp now) {
  return write_entry(log.key(), topic, now, [&](const std::string& folder) -> result<void> {
    PESSOA_TRY(auto file, env_.open_file(folder + "/records", open_mode::create_new));
    return copy_tail(log, from, *file);
  });
}

result<void> set_aside_store::save_journalled(const std::string& folder, const partition_key& key,
                                              const journal_frames& journal) {
  if (journal.entries.empty()) return {};
  PESSOA_TRY(const auto tip, tip_of_segments(env_, folder, key));
  const auto batches = batches_from(tip.end, journal);
  return batches.empty() ? result<void>{} : replace_file(env_, folder + "/records", batches);
}

result<std::string> set_aside_store::save_unclaimed(const partition_key& key, const journal_frames& journal,
                                                    const std::string& topic, timestamp now) {
  const auto batches = batches_from(offset{0}, journal);
  const auto has_them = [&](const entry& earlier) {
    if (earlier.key != key) return false;
    const auto saved = read_whole_file(env_, path_of(earlier.name) + "/records", batches.size());
    return saved && std::ranges::equal(*saved, batches);
  };
  if (batches.empty() || std::ranges::any_of(entries(), has_them)) return std::string{};
  PESSOA_TRY(auto name, write_entry(key, topic, now, [&](const std::string& folder) -> result<void> {
               PESSOA_CHECK(env_.open_file(folder + unchecked_mark, open_mode::create_new));
               return replace_file(env_, folder + "/records", batches);
             }));
  check_later(name);
  return name;
}

result<std::string> set_aside_store::move_replica(const std::string& folder, const partition_key& key,
                                                  const std::string& topic, timestamp now) {
  PESSOA_TRY(auto added, prepare(key, now));
  // On a full disk, the id and the memory have to do.
  static_cast<void>(env_.open_file(folder + unchecked_mark, open_mode::create_new));
  (void)replace_file(env_, folder + "/topic", as_bytes(topic));
  PESSOA_TRY(auto name, publish(folder, added));
  check_later(name);
  PESSOA_CHECK(env_.sync_directory(parent_directory(folder)));
  return name;
}

result<std::string> set_aside_store::move_metadata(const std::string& folder,
                                                   const std::vector<std::string>& names, timestamp now) {
  auto target = path_of("metadata." + std::to_string(now.value()));
  PESSOA_CHECK(create_directories_durably(env_, target));
  for (auto& name : names)
    PESSOA_CHECK(env_.rename(folder + "/" + name, target + "/" + name));
  PESSOA_CHECK(env_.sync_directory(target));
  PESSOA_CHECK(env_.sync_directory(folder));
  return target;
}

result<void> set_aside_store::remove(const std::string& name) {
  PESSOA_CHECK(env_.remove_tree(path_of(name)));
  PESSOA_CHECK(env_.sync_directory(path_));
  std::lock_guard lock{mutex_};
  entries_.erase(name);
  return {};
}

std::vector<set_aside_store::entry> set_aside_store::take_unchecked() {
  const std::lock_guard lock{mutex_};
  std::vector<entry> out;
  for (const auto& name : std::exchange(unchecked_, {}))
    if (const auto found = entries_.find(name); found != entries_.end()) out.push_back(found->second);
  return out;
}

void set_aside_store::check_later(const std::string& name) {
  const std::lock_guard lock{mutex_};
  unchecked_.insert(name);
}

result<void> set_aside_store::mark_checked(const std::string& name) {
  if (!env_.exists(path_of(name) + unchecked_mark)) return {};
  PESSOA_CHECK(env_.remove_file(path_of(name) + unchecked_mark));
  return env_.sync_directory(path_of(name));
}

result<log_tip> set_aside_store::tip_of(const entry& which) const {
  PESSOA_TRY(auto tip, tip_of_segments(env_, path_of(which.name), which.key));
  if (const auto records = path_of(which.name) + "/records"; env_.exists(records))
    PESSOA_CHECK(visit_file(env_, records, false, which.key, raising(tip)));
  return tip;
}

std::string set_aside_store::topic_of(const entry& which) const {
  auto name = read_whole_file(env_, path_of(which.name) + "/topic", topic_bytes_max);
  return name && check_topic_name(as_text(*name)) ? std::string{as_text(*name)} : to_string(which.key.topic);
}

result<uint64_t> set_aside_store::read(const entry& which, const batch_visitor& visit) const {
  PESSOA_TRY(auto names, env_.list_directory(path_of(which.name)));
  uint64_t damaged = 0;
  for (auto& name : names) {
    const bool framed = parse_file_name(name, segment_suffix).has_value();
    if (!framed && name != "records") continue;
    PESSOA_TRY(const auto skipped, visit_file(env_, path_of(which.name) + "/" + name, framed, which.key,
                                              [&visit](const batch_header& header, byte_view batch,
                                                       timestamp) { visit(header, batch); }));
    damaged += skipped;
  }
  return damaged;
}

result<uint64_t> read_intact_batches(storage_env& env, const std::string& folder, const partition_key& key,
                                     const journal_frames& journal, const timed_batch_visitor& visit) {
  // Without a readable state, the newest frame or the extent tells which frames a truncation has removed.
  log_state state;
  if (!journal.entries.empty()) state.generation = journal.entries.back().generation;
  if (journal.extent) state.generation = std::max(state.generation, journal.extent->generation);
  if (const auto saved = log_directory{env, folder, key}.read_state()) state = *saved;
  auto next = state.log_start;
  const auto visit_once = [&](const batch_header& header, byte_view batch, timestamp append_time) {
    if (header.next_offset() <= next || (state.truncating && header.next_offset() > state.truncated_to))
      return;
    next = header.next_offset();
    visit(header, batch, append_time);
  };
  auto entry = journal.entries.begin();
  const auto visit_journal_up_to = [&](offset base) {
    for (; entry != journal.entries.end(); ++entry) {
      const auto header = parse_batch_header(entry->frame.batch);
      if (!header || !is_current(*entry, state)) continue;
      if (header->base_offset > base) return;
      visit_once(*header, entry->frame.batch.view(), entry->frame.append_time);
    }
  };
  const auto merge = [&](const batch_header& header, byte_view batch, timestamp append_time) {
    visit_journal_up_to(header.base_offset);
    visit_once(header, batch, append_time);
  };
  PESSOA_TRY(const auto names, env.list_directory(folder));
  uint64_t damaged = 0;
  for (const auto& name : names) {
    if (!parse_file_name(name, segment_suffix)) continue;
    PESSOA_TRY(const auto skipped,
               visit_file(env, folder + "/" + name, true, key, merge, on_read_error::skip));
    damaged += skipped;
  }
  visit_journal_up_to(offset_max);
  return damaged;
}

} // namespace pessoa::persistence
