#include "services/connect/connectors/file/tailed_file.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/file/file_search.hpp"
#include "services/connect/connectors/file/rotated_names.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

// A program that does not append leaves a hole of NULs when its file is truncated. Shorter runs are taken for data.
constexpr std::string_view hole_before_line{"\0\0\0\0", 4};
constexpr size_t hole_within_line_bytes = 512;

// NULs at the end may be the beginning of a hole.
std::string_view before_hole(std::string_view piece, bool begins_line) {
  for (auto run = piece.find(hole_before_line); run != piece.npos;) {
    const auto end = piece.find_first_not_of('\0', run);
    if (end == piece.npos || end - run >= hole_within_line_bytes
        || (run == 0 ? begins_line : piece[run - 1] == '\n'))
      return piece.substr(0, run);
    run = piece.find(hole_before_line, end);
  }
  return piece.substr(0, piece.find_last_not_of('\0') + 1);
}

} // namespace

void tailed_file::attach(std::unique_ptr<file_content> file) {
  content = std::move(file);
  at.status = content->status();
  lines_ = line_splitter{at.offset, at.after_unfinished};
  quiet_since = wanted_at = clock::now();
  is_at_end_ = was_interrupted_ = is_skipped = false;
  problem.reset();
  needs_saving = true;
}

result<bool> tailed_file::is_intact() {
  return content->is_compressed() ? content->is_unchanged() : has_head_and_tail(*content, at.known);
}

result<bool> tailed_file::inspect() {
  const bool was_compressed = content->is_compressed();
  PESSOA_CHECK(content->refresh());
  const auto& now = content->status();
  if (now.is_deleted != at.status.is_deleted) quiet_since = clock::now();
  at.status.is_deleted = now.is_deleted;
  if (now.is_same_version(at.status) && !was_interrupted_) return true;
  if (!is_new()) {
    if (was_compressed || content->is_compressed() || at.is_copy) return false;
    PESSOA_TRY(const bool is_same, is_intact());
    if (!is_same) return false;
  }
  at.status = now;
  at.is_finished = false;
  quiet_since = clock::now();
  is_at_end_ = was_interrupted_ = is_skipped = false;
  problem.reset();
  needs_saving = true;
  return true;
}

line_splitter::emit tailed_file::adder(source_batch& batch, const std::string& topic) const {
  batch.origin = at.path + ", byte";
  return [&batch, &topic](source_record line) {
    line.topic = topic;
    batch.add(std::move(line));
  };
}

result<void> tailed_file::read(source_batch& batch, const std::string& topic, size_t bytes,
                               doubt_book& doubts) {
  const auto add = adder(batch, topic);
  result<void> done;
  for (size_t fed = 0; done && has_unread() && std::max(fed, batch.bytes) < bytes; fed += line_piece_bytes)
    done = read_piece(doubts, add);
  note_progress();
  if (!content->is_compressed() || (done && !is_at_end_)) return done;
  is_at_end_ = true;
  was_interrupted_ = !content->is_unchanged();
  if (content->is_cut_off()) done = blocked(at.path + " is cut off", "replace or remove the file");
  if (!done && !was_interrupted_) problem = done.error();
  is_sealed = done && !was_interrupted_;
  content->release_buffers();
  return {};
}

result<void> tailed_file::read_piece(doubt_book& doubts, const line_splitter::emit& add) {
  const auto next = lines_.fed();
  const auto from = std::min(next, std::max(at.known.start, next - file_content::look_back_bytes));
  auto end = next + static_cast<int64_t>(line_piece_bytes);
  if (!content->is_compressed()) end = std::min(end, at.status.size);
  PESSOA_TRY(const auto buffer, content->read_at(from, end - from));
  // The buffer may have new content, if the file was truncated since it was inspected.
  PESSOA_TRY(const bool is_same, is_intact());
  was_interrupted_ = !is_same;
  is_at_end_ = !is_same || from + std::ssize(buffer) <= next;
  if (is_at_end_) return {};
  const auto known = static_cast<size_t>(next - from);
  const auto piece = before_hole(std::string_view{buffer}.substr(known), !lines_.has_unfinished());
  if (piece.empty()) return skip_hole(doubts, add);
  at.known.extend(from, std::string_view{buffer}.substr(0, known + piece.size()));
  if (lines_.after_unfinished() && !lines_.has_unfinished() && piece.front() != '\n' && piece.front() != '\r')
    doubts.report(blocked(joined(at.path, " continues at byte ", next,
                                 " a line that was sent unfinished, so its parts are separate records"),
                          "have each line written in one call"));
  lines_.feed(piece, add);
  return {};
}

result<void> tailed_file::skip_hole(doubt_book& doubts, const line_splitter::emit& add) {
  const auto start = lines_.fed();
  PESSOA_TRY(const auto data, content->find_data(start));
  PESSOA_TRY(const bool is_same, is_intact());
  was_interrupted_ = !is_same;
  // NULs at the end may be space that the program has reserved.
  is_at_end_ = !data || !is_same || (!content->is_compressed() && *data >= at.status.size);
  if (is_at_end_) return {};
  if (start > 0)
    doubts.report(blocked(joined(at.path, " has a hole of ", *data - start, " NUL bytes at byte ", start,
                                 ", where lines may be lost"),
                          ""));
  lines_.finish(add);
  lines_ = line_splitter{*data};
  return {};
}

void tailed_file::finish_line(source_batch& batch, const std::string& topic) {
  lines_.finish(adder(batch, topic));
  note_progress();
}

void tailed_file::note_progress() {
  needs_saving = needs_saving || at.offset != lines_.taken();
  at.offset = lines_.taken();
  at.after_unfinished = lines_.after_unfinished();
}

uint64_t directory_hash(const std::string& path) {
  const auto status = status_of(directory_in(path));
  return status ? (status->device << 32) ^ status->inode ^ static_cast<uint64_t>(status->born_ns) : 0;
}

bool is_in_family(const file_position& file) {
  return is_rotated_name(name_in(file.path), name_in(file.origin));
}

bool has_its_directory(const file_position& file) { return file.directory == directory_hash(file.path); }

void mark_missing(tailed_file& file) {
  auto& at = file.at;
  file.content.reset();
  file.is_forgotten = (at.known.empty() && at.offset == 0) || (is_in_family(at) && status_of(at.origin));
  at.is_missing = true;
  file.needs_saving = !at.first_bytes;
}

bool seeks_its_copy(const tailed_file& file) {
  constexpr std::chrono::seconds copy_search_time{3};
  return file.content && file.at.status.is_deleted && file.at.path == file.at.origin + ".tmp"
         && !file.is_quiet(copy_search_time);
}

} // namespace pessoa::connect
