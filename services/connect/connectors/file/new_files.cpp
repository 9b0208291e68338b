// Decides whether a file that has appeared has new lines, or repeats another.
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/file/file_tracker.hpp"
#include "services/connect/connectors/file/rotated_names.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;
using outcome = file_match::outcome;

constexpr auto compression_pause = 10s, overwrite_pause = 1s;
constexpr size_t skipped_files_max = 10'000;

bool is_control(char c) { return c > 0 && c < ' ' && c != '\t' && c != '\n' && c != '\r' && c != '\x1b'; }
bool is_high(char c) { return static_cast<unsigned char>(c) >= 0x80; }

// As shred writes it: a tenth are control characters, and half have the high bit.
bool looks_random(std::string_view bytes) {
  return std::count_if(bytes.begin(), bytes.end(), is_control) * 32 > std::ssize(bytes)
         && std::count_if(bytes.begin(), bytes.end(), is_high) * 4 > std::ssize(bytes);
}

} // namespace

void file_tracker::judge_new_files() {
  std::vector<tailed_file*> waiting;
  for (const auto& file : files_)
    if (file->is_new() && !file->is_skipped && !file->is_candidate && file->at.status.size > 0)
      waiting.push_back(file.get());
  // Originals come before their copies.
  const auto rank = [](const tailed_file* file) {
    const bool is_copied_from = !file->is_rotated() || file->at.path == file->at.origin + ".tmp";
    return std::tuple{file->content->is_compressed(), !is_copied_from, name_in(file->at.path).size()};
  };
  std::stable_sort(waiting.begin(), waiting.end(), [&rank](auto* a, auto* b) { return rank(a) < rank(b); });
  const auto awaits_person = [this](const std::string& origin) {
    return !stalled_copies_.empty() && std::ranges::any_of(files_, [&origin](const auto& each) {
      return each->is_held && each->at.origin == origin;
    });
  };
  for (auto* file : waiting) {
    const auto judged = unsettled_origins_.contains(file->at.origin) ? result<void>{} : judge(*file);
    if (!judged) {
      problems_.emplace(file->at.path, judged.error());
      file->is_skipped = file->content->is_compressed();
      if (file->is_skipped) file->problem = judged.error();
    }
    if (file->content) file->content->release_buffers();
    is_undecided_ =
        is_undecided_ || (judged && file->is_new() && !file->is_skipped && !awaits_person(file->at.origin));
  }
}

// The file stays new if it is too early to tell.
result<void> file_tracker::judge(tailed_file& file) {
  if (take_as_replacement(file)) return {};
  PESSOA_TRY(const bool may_be_copy, take_as_copy(file));
  if (may_be_copy) return {};
  file.is_skipped = file.is_stranger();
  if (file.is_skipped) return {};
  PESSOA_TRY(const bool is_held_back, file.content->is_compressed() ? holds_back_compressed(file) : false);
  return is_held_back ? result<void>{} : begin_reading(file);
}

// A directory can be replaced by its copy while the former files are open, or come back after they were given up.
bool file_tracker::take_as_replacement(tailed_file& file) {
  const auto name = name_in(file.at.path);
  for (const auto& former : files_) {
    const auto& at = former->at;
    if (former->is_forgotten || former->is_new() || (former->content ? former->matches : !at.is_missing))
      continue;
    const bool is_namesake = at.is_missing ? at.path == file.at.path || at.status.is_same_file(file.at.status)
                                           : name_in(at.path) == name;
    if (!is_namesake && (at.origin != file.at.path || is_in_family(at) || at.path == at.origin + ".tmp"))
      continue;
    auto match = match_replacement(*former, file);
    if (match.is == outcome::no || match.seen.empty()) {
      if (match.has_stalled) await_copy(*former, match);
      if (match.is == outcome::not_yet) return true;
      former->is_forgotten = at.is_missing;
      continue;
    }
    if (former->has_unread()) return true;
    if (!match.doubt.empty()) doubts_.report(blocked(match.doubt, ""));
    file.at.offset = at.offset;
    file.at.after_unfinished = at.after_unfinished;
    file.at.is_finished = file.at.is_copy = at.is_copy;
    file.at.created_ns = at.created_ns;
    file.at.known = std::move(match.seen);
    file.attach(std::move(file.content));
    former->is_forgotten = at.is_missing || former->has_unfinished_line();
    former->at.is_finished = true;
    former->needs_saving = true;
    return true;
  }
  return false;
}

result<bool> file_tracker::take_as_copy(tailed_file& file) {
  for (const auto& original : files_) {
    PESSOA_TRY(auto match, match_copy(*original, file));
    if (match.is == outcome::no) continue;
    // A file that cannot be read must not keep a run with -e waiting.
    file.is_skipped = match.is == outcome::yes ? match.seen.empty()
                                               : original->problem || problems_.contains(original->at.path);
    if (match.seen.empty()) return true;
    if (file.matches && !original->is_rotated())
      warnings_.push_back(
          joined(file.at.path, " is a copy of ", original->at.path, ", and is not sent again"));
    file.at.is_finished = file.at.is_copy = true;
    file.at.origin = original->at.origin;
    file.at.offset = match.seen.end;
    file.at.known = std::move(match.seen);
    file.needs_saving = true;
    return true;
  }
  return false;
}

// Only what was rotated since the connector began is read from compressed files.
result<bool> file_tracker::holds_back_compressed(tailed_file& file) {
  auto& at = file.at;
  const auto& content = *file.content;
  // Compressors set the time of the original when they have finished, and then delete it.
  const std::string original{without_compression_suffix(at.path)};
  const bool may_be_unfinished = file.is_rotated() && original != at.path && status_of(original);
  if ((may_be_unfinished && !file.is_unmodified(compression_pause)) || !content.is_unchanged()) return true;
  // A copy of its directory may renew its time, and a rotation its name.
  PESSOA_TRY(const auto signature, content.raw_signature());
  const auto key = joined(skipped_prefix, signature);
  const bool is_known = at.is_finished || skipped_.contains(key);
  const bool is_recent = file.is_rotated() && at.status.modified_ns > at.since_ns && !is_known;
  file.is_skipped = !is_recent || !content.is_readable();
  if (!file.is_skipped) return false;
  if (!is_recent && skipped_.size() < skipped_files_max && skipped_.insert(key).second)
    newly_skipped_[key] = "";
  if (!std::exchange(at.is_finished, true)) file.needs_saving = true;
  if (is_known || was_read_uncompressed(file)) return true;
  if (is_recent)
    doubts_.report(blocked(joined(at.path, " is compressed with ", content.compression(),
                                  ", and is skipped; lines that were not read before are lost"),
                           "compress with gzip or zstd"));
  else if (!file.is_rotated())
    doubts_.report(blocked(at.path + " is compressed, and is no rotated form of a log, so it is not read",
                           "to read it, decompress it"));
  else if (file.matches)
    warnings_.push_back(at.path
                        + " is compressed, and is skipped, because it was rotated before the first run");
  return true;
}

// Compressors keep the time of the original.
bool file_tracker::was_read_uncompressed(const tailed_file& file) const {
  return std::ranges::any_of(files_, [&file](const auto& other) {
    return !other->at.known.empty() && other->at.origin == file.at.origin
           && other->at.status.modified_ns == file.at.status.modified_ns
           && (other->at.is_finished || other->content);
  });
}

result<void> file_tracker::begin_reading(tailed_file& file) {
  auto& content = *file.content;
  auto& at = file.at;
  PESSOA_TRY(const auto start, content.find_data(0));
  file.is_skipped = !start;
  if (!start) return {};
  // UTF-16 and UTF-32 may begin with up to three NULs.
  const auto from = *start < 4 ? 0 : *start;
  const auto bytes = content.is_compressed() ? all_bytes : at.status.size - from;
  PESSOA_TRY(const auto head, content.read_at(from, std::min(bytes, fingerprint::sample_bytes_max)));
  if (!content.is_compressed() && (file.was_overwritten || file.is_rotated())) {
    const bool is_random = looks_random(head);
    const bool is_doubtful =
        std::ssize(head) < fingerprint::sample_bytes_max && std::any_of(head.begin(), head.end(), is_high);
    if ((is_random || is_doubtful) && !file.is_unmodified(overwrite_pause)) return {};
    file.is_skipped = is_random;
    if (is_random && !at.status.is_deleted)
      warnings_.push_back(at.path + " has random bytes, and is skipped");
    if (is_random) return {};
  }
  if (const auto is_text = check_line_encoding(head, at.path); !is_text) {
    file.problem = is_text.error();
    file.is_skipped = true;
    return {};
  }
  if (file.is_adopted && !file.matches)
    warnings_.push_back(joined(at.path, " matches no glob, and is read as a rotated form of ", at.origin));
  // The first bytes are remembered at once, so that the first read notices an overwrite too.
  at.known.extend(from, head);
  at.offset = at.known.start;
  file.attach(std::move(file.content));
  return {};
}

} // namespace pessoa::connect
