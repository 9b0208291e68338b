#include "services/connect/connectors/file/file_identity.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/file/rotated_names.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;
using outcome = file_match::outcome;

using content_is = comparison::outcome;

constexpr int64_t distinctive_bytes = 1024; // less may well be a banner
constexpr int64_t first_checkpoint_bytes = 4;
constexpr int64_t quick_comparison_bytes = 256 << 10;
constexpr int64_t time_tolerance_ns = 100'000'000;
constexpr uint64_t year_min = 1970;
constexpr auto copy_pause = 10s, short_copy_pause = 1s;
constexpr auto copy_settle_time = 300ms;

// Without a fingerprint, the first bytes must agree and the offset must follow a line.
result<comparison> compare_first_bytes(file_content& content, const file_position& stored) {
  PESSOA_TRY(const bool has_head, has_sample(content, 0, *stored.first_bytes));
  if (!has_head) return comparison{};
  if (stored.offset > 0) {
    PESSOA_TRY(const auto last, content.read_at(stored.offset - 1, 1));
    if (last.empty() || (last != "\n" && !stored.after_unfinished)) return comparison{};
  }
  PESSOA_TRY(auto seen, take_fingerprint(content, stored.offset));
  return comparison{content_is::contains, std::move(seen)};
}

comparison compare_with(const file_position& stored, tailed_file& file) {
  auto& content = *file.content;
  if (!content.is_readable()) return {};
  auto compared = stored.first_bytes ? compare_first_bytes(content, stored) : compare(content, stored.known);
  content.release_buffers();
  return compared ? *compared : comparison{};
}

bool has_same_time(const tailed_file& a, const tailed_file& b) {
  return a.at.status.modified_ns == b.at.status.modified_ns;
}

bool is_remounted(const tailed_file& former, const tailed_file& file) {
  return former.at.status.inode == file.at.status.inode && former.at.status.device != file.at.status.device;
}

bool is_one_line(file_content& content, const fingerprint& seen) {
  const auto text = content.read_at(seen.start, std::min(seen.end - seen.start, distinctive_bytes));
  return !text || text->find('\n') >= text->size() - 1;
}

bool may_be_rotated_from(const tailed_file& lost, const tailed_file& file) {
  if (file.at.path == lost.at.origin) return false;
  if (has_same_time(lost, file) || is_remounted(lost, file)) return true;
  if (lost.at.is_copy || (lost.at.is_finished && !file.content->is_compressed())) return false;
  const auto time = file.at.status.modified_ns;
  return (file.at.origin == lost.at.origin || extends_name(name_in(file.at.path), name_in(lost.at.origin)))
         && (time > lost.at.since_ns || time >= lost.at.status.modified_ns);
}

bool may_be_copy_of(const tailed_file& original, const tailed_file& file) {
  if (!original.content || original.is_new() || !file.content->is_readable()) return false;
  const auto& from = original.at;
  const auto name = name_in(file.at.path);
  const bool is_related = file.is_rotated() && file.at.origin == from.origin;
  const bool is_named_after = extends_name(name, name_in(from.path));
  if (!is_related && !is_named_after) return false;
  const bool is_compressed = file.content->is_compressed();
  if (is_compressed != original.content->is_compressed() && has_same_time(original, file)) return true;
  const auto time = file.at.status.modified_ns;
  if (without_compression_suffix(from.path) == file.at.path && time <= from.status.modified_ns) return true;
  if (time < from.created_ns || (time == from.created_ns && file.at.status.size < distinctive_bytes))
    return false;
  // logrotate's renamecopy copies from NAME.tmp.
  return (is_named_after && directory_in(file.at.path) == directory_in(from.path))
         || (is_related
             && (!original.is_rotated() || from.path.ends_with(".tmp")
                 || (original.is_sealed && file.at.status.size >= distinctive_bytes)
                 || (is_compressed && (time <= from.status.modified_ns || from.status.is_deleted))));
}

bool is_continued_by(tailed_file& part, tailed_file& whole) {
  if (!whole.content->is_readable()) return false;
  const auto is_part = is_prefix(*part.content, *whole.content, all_bytes);
  whole.content->release_buffers();
  return is_part && *is_part;
}

// A plain file is preferred to its compressed form, which may be incomplete.
file_match find_rotated(const tailed_file& lost, const std::vector<tailed_file*>& files,
                        bool accepts_shorter) {
  std::vector<tailed_file*> related;
  std::copy_if(files.begin(), files.end(), std::back_inserter(related),
               [&lost](const auto* file) { return may_be_rotated_from(lost, *file); });
  const auto rank = [&lost](const tailed_file* file) {
    return std::tuple{!has_same_time(lost, *file), file->at.status.modified_ns,
                      file->content->is_compressed()};
  };
  std::sort(related.begin(), related.end(), [&rank](auto* a, auto* b) { return rank(a) < rank(b); });
  file_match found, shorter;
  for (auto* file : related) {
    if (found.file != nullptr) {
      // A log may have been copied several times before its truncation.
      if (is_continued_by(*found.file, *file) && !is_continued_by(*file, *found.file)) found.file = file;
      continue;
    }
    auto compared = compare_with(lost.at, *file);
    if (compared.is == content_is::contains) {
      found = {outcome::yes, file, std::move(compared.seen)};
      if (!lost.was_overwritten || found.seen.whole.bytes < distinctive_bytes) break;
      continue;
    }
    const auto time = file->at.status.modified_ns;
    if (accepts_shorter && compared.is == content_is::shorter && compared.seen.end > shorter.seen.end
        && time >= lost.at.since_ns && time <= lost.at.status.modified_ns + time_tolerance_ns)
      shorter = {outcome::yes, file, std::move(compared.seen)};
  }
  return found.file != nullptr ? found : shorter;
}

} // namespace

file_match match_same_file(const tailed_file& lost, tailed_file& file) {
  const auto& stored = lost.at;
  const auto& now = file.content->status();
  if (!stored.status.is_same_file(now)) return {};
  if (stored.known.empty() && stored.offset == 0) {
    // Nothing tells a reused inode but its birth or its name.
    const auto former = name_in(stored.origin);
    const bool is_same = (stored.status.born_ns != 0 && now.born_ns != 0)
                         || name_in(file.at.path).starts_with(former.substr(0, former.rfind('.')));
    return {is_same ? outcome::yes : outcome::no, &file};
  }
  if (stored.first_bytes) {
    auto compared = compare_with(stored, file);
    return {compared.is == content_is::contains ? outcome::yes : outcome::no, &file,
            std::move(compared.seen)};
  }
  if (file.content->is_compressed() || stored.is_copy) {
    if (!now.is_same_version(stored.status)) return {};
  } else if (const auto is_same = has_head_and_tail(*file.content, stored.known); !is_same || !*is_same) {
    return {};
  }
  return {outcome::yes, &file, stored.known};
}

file_match match_replacement(const tailed_file& former, tailed_file& file) {
  const auto& stored = former.at;
  const bool is_fixed = stored.is_copy || file.content->is_compressed();
  if (stored.is_copy && stored.status.size != file.at.status.size) return {};
  const bool is_in_place = stored.status.is_same_file(file.at.status) && !is_fixed;
  if (auto same = is_in_place ? match_same_file(former, file) : file_match{}; same.is == outcome::yes)
    return same;
  auto [is, seen] = compare_with(stored, file);
  const bool is_distinctive = seen.whole.bytes >= distinctive_bytes;
  const bool has_same_path = file.at.path == stored.path || file.at.path == stored.origin;
  if (is == content_is::shorter && has_same_path && !file.is_no_copy) {
    const bool has_stalled = file.is_unmodified(is_distinctive ? copy_pause : short_copy_pause);
    // A truncated log is empty too, and a file below the first checkpoint is like any other.
    if (seen.whole.bytes >= first_checkpoint_bytes || !(has_stalled || is_in_place))
      return {.is = outcome::not_yet, .file = &file, .has_stalled = has_stalled};
  }
  if (is != content_is::contains || is_in_place) return {};
  if (has_same_time(former, file) || is_remounted(former, file) || (is_fixed && has_same_path)
      || (stored.first_bytes && has_same_path && !seen.empty() && !is_one_line(*file.content, seen)))
    return {outcome::yes, &file, std::move(seen)};
  const bool has_grown = file.at.status.size > seen.end;
  const bool is_in_copied_directory = has_same_path && has_grown && stored.directory != file.at.directory;
  if (seen.empty()) return {is_in_copied_directory ? outcome::yes : outcome::no, &file};
  if (!is_distinctive && (!has_same_path || !has_grown || is_one_line(*file.content, seen))) return {};
  auto doubt = joined(file.at.path, " has been replaced by a file that begins with the same ", seen.end,
                      " bytes; they are not sent again");
  return {outcome::yes, &file, std::move(seen),
          is_in_copied_directory || is_distinctive ? "" : std::move(doubt)};
}

file_match find_content(const tailed_file& lost, const std::vector<tailed_file*>& files,
                        bool accepts_shorter) {
  file_match replacement;
  for (auto* file : files) {
    if (name_in(file->at.path) != name_in(lost.at.path) || !file->is_new()) continue;
    if (replacement.is != outcome::no && file->at.path != lost.at.path) continue;
    if (auto match = match_replacement(lost, *file); match.is != outcome::no) replacement = std::move(match);
  }
  const bool is_replaced = replacement.is == outcome::yes;
  if ((lost.at.known.empty() && lost.at.offset == 0)
      || (is_replaced && (has_same_time(lost, *replacement.file) || is_remounted(lost, *replacement.file))))
    return replacement;
  auto rotated = find_rotated(lost, files,
                              accepts_shorter && (replacement.is == outcome::no || replacement.has_stalled));
  if (rotated.is == outcome::no || rotated.file == replacement.file) return replacement;
  if (!is_replaced || has_same_time(lost, *rotated.file)) return rotated;
  // Both begin alike. The rotated file is either a copy of the other, or its predecessor.
  return is_continued_by(*rotated.file, *replacement.file) ? replacement : rotated;
}

result<file_match> match_copy(tailed_file& original, tailed_file& file) {
  if (!may_be_copy_of(original, file)) return file_match{};
  auto& content = *file.content;
  const bool is_settled = file.is_unmodified(copy_settle_time);
  const auto is_copy = is_prefix(content, *original.content, is_settled ? all_bytes : quick_comparison_bytes);
  original.content->release_buffers();
  if (!is_copy || !*is_copy) {
    // The original may have been truncated meanwhile.
    const auto is_intact = original.content->is_compressed()
                               ? original.content->is_unchanged()
                               : has_head_and_tail(*original.content, original.at.known);
    return file_match{is_intact && !*is_intact ? outcome::not_yet : outcome::no};
  }
  if (!is_settled) return file_match{outcome::not_yet};
  PESSOA_TRY(auto seen, take_fingerprint(content, all_bytes));
  if (seen.end > original.at.known.end) return file_match{outcome::not_yet};
  return file_match{outcome::yes, &file, std::move(seen)};
}

bool is_later_rotation(const tailed_file& rotated, const tailed_file& file, uint64_t count) {
  const auto log = name_in(rotated.at.origin);
  const rotation_mark known{name_in(rotated.at.path), log}, mark{name_in(file.at.path), log};
  if (!mark.has_pattern_of(known)) return false;
  if (mark.is_date && known.numbers.front() >= year_min) return mark.numbers >= known.numbers;
  // Most programs give the lowest number to the newest file.
  if (!mark.is_date && mark.numbers <= known.numbers) return true;
  if (!mark.is_date && mark.numbers.back() > known.numbers.back() + count) return false;
  // Compression may renew a file's time, but it takes the older files first.
  const bool is_compressed_first =
      file.content->is_compressed() && !rotated.content->is_compressed() && !rotated.at.status.is_deleted;
  return rotated.was_the_log && !is_compressed_first
         && file.at.status.modified_ns >= rotated.at.status.modified_ns;
}

} // namespace pessoa::connect
