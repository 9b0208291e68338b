#include "services/connect/connectors/file/file_tracker.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/file/rotated_names.hpp"

#include <algorithm>
#include <dirent.h>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;
using outcome = file_match::outcome;

constexpr auto retirement_time = 30s, compression_pause = 10s, overwrite_pause = 1s, copy_search_time = 3s;
// One listing can miss a copy that is being made, renamed or compressed, however long the scan takes.
constexpr auto search_time = 300ms;
constexpr int64_t searches_min = 4;
constexpr size_t missing_files_max = 1000, skipped_files_max = 10'000;
constexpr int64_t remembered_bytes_min = 1024;
constexpr const char* use_renaming = "rotate by renaming, not with copytruncate";
constexpr const char* stalled_copy_prefix = "copy/";

uint64_t directory_hash(const std::string& path) {
  const auto status = status_of(directory_in(path));
  return status ? (status->device << 32) ^ status->inode ^ static_cast<uint64_t>(status->born_ns) : 0;
}

bool is_in_family(const file_position& file) {
  return is_rotated_name(name_in(file.path), name_in(file.origin));
}

// In a copy of a directory, all files look new.
bool has_its_directory(const file_position& file) { return file.directory == directory_hash(file.path); }

// A rotated file whose log is still there has expired. Any other may come back.
void mark_missing(tailed_file& file) {
  auto& at = file.at;
  file.content.reset();
  file.is_forgotten = (at.known.empty() && at.offset == 0) || (is_in_family(at) && status_of(at.origin));
  at.is_missing = true;
  file.needs_saving = !at.first_bytes;
}

// logrotate's renamecopy leaves no other trace of the directory that it has copied to.
bool seeks_its_copy(const tailed_file& file) {
  return file.content && file.at.status.is_deleted && file.at.path == file.at.origin + ".tmp"
         && !file.is_quiet(copy_search_time);
}

// With 0 for each number, and without the suffix of a compression.
std::string name_pattern(std::string_view name) {
  std::string out;
  for (const char c : without_compression_suffix(name))
    if (c < '0' || c > '9')
      out += c;
    else if (!out.ends_with('0'))
      out += '0';
  return out;
}

std::vector<std::string_view> numbers_in(std::string_view name) {
  constexpr std::string_view digits = "0123456789";
  std::vector<std::string_view> out;
  name = without_compression_suffix(name);
  for (auto begin = name.find_first_of(digits); begin != name.npos;
       begin = name.find_first_of(digits, begin + out.back().size()))
    out.push_back(name.substr(begin, name.find_first_not_of(digits, begin) - begin));
  return out;
}

// For paths with one pattern: by their dates or numbers.
bool has_lower_numbers(const std::string& a, const std::string& b) {
  return a.size() != b.size() ? a.size() < b.size() : a < b;
}

bool is_control(char c) { return c > 0 && c < ' ' && c != '\t' && c != '\n' && c != '\r' && c != '\x1b'; }
bool is_high(char c) { return static_cast<unsigned char>(c) >= 0x80; }

// As shred writes it: a tenth are control characters, and half have the high bit.
bool looks_random(std::string_view bytes) {
  return std::count_if(bytes.begin(), bytes.end(), is_control) * 32 > std::ssize(bytes)
         && std::count_if(bytes.begin(), bytes.end(), is_high) * 4 > std::ssize(bytes);
}

} // namespace

file_tracker::file_tracker(std::vector<std::string> globs, stored_files known, doubt_book& doubts)
    : globs_(std::move(globs)), doubts_(doubts), skipped_(std::move(known.skipped)) {
  auto& stored = known.positions;
  std::set<std::string> paths;
  for (auto& [key, position] : stored) {
    if (position.first_bytes) position.origin = position.path = resolve_link(position.path);
    paths.insert(position.path);
  }
  for (auto& [key, position] : stored) {
    if (position.first_bytes)
      for (const auto& name : names_before_rotation(name_in(position.path)))
        if (const auto path = directory_in(position.path) + name; paths.contains(path))
          position.origin = path;
    if (key.find('/') == key.rfind('/'))
      next_number_ = std::max<uint64_t>(next_number_, std::strtoull(name_in(key).data(), nullptr, 10) + 1);
    files_.push_back(std::make_unique<tailed_file>(key, std::move(position)));
  }
  std::stable_sort(files_.begin(), files_.end(), [](const auto& a, const auto& b) {
    return a->at.status.modified_ns < b->at.status.modified_ns;
  });
}

void file_tracker::scan(source_batch& batch) {
  problems_.clear();
  unsettled_origins_.clear();
  is_undecided_ = false;
  stalled_copies_.clear();
  for (const auto& file : files_)
    file->is_held = false;
  search_.next_round();
  discover();
  // From the newest: then the size of a rotated file includes all that was written before its successor's lines.
  for (auto i = files_.size(); i-- > 0;)
    if (files_[i]->content) inspect(*files_[i]);
  recover_lost();
  keep_copies_among_candidates();
  adopt_strangers();
  judge_new_files();
  // A file that was found to be a copy is evidence too.
  if (adopt_strangers()) is_undecided_ = true;
  age_gaps();
  for (const auto& file : files_) {
    if (file->was_the_log && file->content && !file->matches && !is_in_family(file->at))
      doubt_unread_rotations(*file);
    retire(*file);
    if (file->problem && !file->is_forgotten && !file->at.status.is_deleted)
      problems_.emplace(file->at.path, *file->problem);
  }
  for (const auto& subject : doubts_.subjects(stalled_copy_prefix))
    if (!is_undecided_ && !stalled_copies_.contains(subject)) doubts_.release(subject);
  save(batch.positions);
  batch.positions.merge(std::exchange(newly_skipped_, {}));
  for (auto& warning : std::exchange(warnings_, {}))
    batch.warnings.push_back(std::move(warning));
}

// -- discovery ---

void file_tracker::discover() {
  std::map<file_id, found_file> matching;
  for (const auto& glob : globs_)
    for (auto& found : search_.find(glob, problems_))
      matching.emplace(found.status.id(), std::move(found));
  if (matching.empty() && files_.empty()) warnings_.push_back("no file matches " + globs_.front() + " yet");
  open_.clear();
  for (const auto& file : files_) {
    file->matches = false;
    if (!file->content) continue;
    const auto id = file->content->status().id();
    open_[id] = file.get();
    const auto match = matching.extract(id);
    file->matches = !match.empty();
    const auto there = match ? std::nullopt : status_of(file->at.path);
    if (match) note_path(*file, match.mapped().path);
    if (!match && (!there || there->id() != id)) note_path(*file, file->content->current_path());
  }
  gather_families();
  for (const auto& [id, found] : matching)
    if (!matches_glob(found.path)) discover_passed_targets(found, matching);
  // A log comes before its rotated forms.
  std::map<std::pair<size_t, std::string>, const found_file*> by_length;
  for (const auto& [id, found] : matching)
    by_length[{name_in(found.path).size(), found.path}] = &found;
  for (const auto& [order, found] : by_length)
    if (auto* file = add(*found, origin_of(found->path))) {
      file->matches = true;
      join_family(*file);
    }
  discover_rotated();
}

// A symbolic link may have pointed to other files between its last known target and this one.
void file_tracker::discover_passed_targets(const found_file& target,
                                           const std::map<file_id, found_file>& matching) {
  const auto directory = directory_in(target.path);
  const auto pattern = name_pattern(name_in(target.path));
  std::set<std::string, std::less<>> known;
  const file_position* former = nullptr;
  for (const auto& file : files_) {
    const auto& at = file->at;
    if (at.path == target.path) return;
    if (directory_in(at.path) != directory || name_pattern(name_in(at.path)) != pattern) continue;
    known.emplace(without_compression_suffix(name_in(at.path)));
    if (file->matches || file->is_rotated() || matching.contains(at.status.id())) continue;
    if (former == nullptr || at.status.modified_ns > former->status.modified_ns) former = &at;
  }
  if (former == nullptr) return;
  // Numbers that both targets have at the front or at the end may name an instance of a program, such as its port.
  const auto from = numbers_in(name_in(former->path)), to = numbers_in(name_in(target.path));
  const auto front_end = std::mismatch(from.begin(), from.end(), to.begin(), to.end()).first;
  const auto back_end = std::mismatch(from.rbegin(), from.rend(), to.rbegin(), to.rend()).first;
  for (const auto& entry : search_.list(directory).entries) {
    const auto plain_name = without_compression_suffix(entry.name);
    if (name_pattern(entry.name) != pattern || known.contains(plain_name)) continue;
    const auto numbers = numbers_in(entry.name);
    if (!std::equal(from.begin(), front_end, numbers.begin())) continue;
    const auto path = directory + entry.name;
    const auto status = status_of(path);
    if (!status || !status->is_regular || matching.contains(status->id()) || open_.contains(status->id())
        || status->modified_ns < former->status.modified_ns)
      continue;
    if (plain_name == entry.name && std::equal(from.rbegin(), back_end, numbers.rbegin())
        && has_lower_numbers(former->path, path) && has_lower_numbers(path, target.path)) {
      if (add({path, *status}, path) != nullptr)
        warnings_.push_back(joined(path,
                                   " matches no glob, and is read because a link has moved past it from ",
                                   former->path, " to ", target.path));
    } else if (status->size > 0) {
      doubt_unread(path, status->inode,
                   joined(path, " is not read; if a link has pointed to it between ", former->path, " and ",
                          target.path, ", its lines are lost"));
    }
  }
}

void file_tracker::note_path(tailed_file& file, const std::string& path) {
  auto& at = file.at;
  if (path == at.path) return;
  // The kernel's path has no symbolic links, and the glob's may.
  const bool has_same_directory = directory_hash(path) == directory_hash(at.origin);
  const auto spelled = has_same_directory ? directory_in(at.origin).append(name_in(path)) : path;
  if (spelled == at.path) return;
  const bool has_new_name = name_in(spelled) != name_in(at.path);
  file.was_renamed = file.was_renamed || has_new_name;
  file.was_the_log = file.was_the_log || (has_new_name && !file.is_rotated());
  at.path = spelled;
  at.directory = directory_hash(path);
  if (file.matches && !is_in_family(at) && !extends_name(name_in(path), name_in(at.origin))
      && !is_temporary_name(name_in(path), name_in(at.origin)))
    at.origin = at.path;
  file.quiet_since = tailed_file::clock::now();
  file.needs_saving = true;
}

void file_tracker::gather_families() {
  families_.clear();
  origins_.clear();
  for (const auto& file : files_)
    if (file->at.since_ns != 0 && !file->is_stranger()) join_family(*file);
  for (auto& [origin, members] : families_)
    members.matches = members.matches || matches_glob(origin);
}

void file_tracker::join_family(tailed_file& file) {
  auto& at = file.at;
  const auto name = std::string{name_in(at.origin)};
  const auto [entry, is_first] = families_.try_emplace(at.origin);
  auto& members = entry->second;
  if (is_first) origins_.emplace(name, at.origin);
  if (is_first && at.since_ns == 0) {
    members.since_ns = std::max<int64_t>(1, at.status.modified_ns);
    const auto [begin, end] = search_.list(directory_in(at.origin)).rotated.equal_range(name);
    for (auto each = begin; each != end; ++each)
      if (const auto status = status_of(directory_in(at.origin) + each->second))
        members.since_ns = std::max(members.since_ns, status->modified_ns);
  }
  at.since_ns = members.since_ns = std::max(members.since_ns, at.since_ns);
  members.matches = members.matches || file.matches;
  members.directories.insert(directory_in(at.origin));
  if (!file.is_rotated() || !is_in_family(at)) return;
  members.directories.insert(directory_in(at.path));
  members.keeps_extension = members.keeps_extension || !name_in(at.path).starts_with(name);
}

// A rotated file belongs to a log in its own directory, or else to the nearest log of that name.
std::string file_tracker::origin_of(const std::string& path) const {
  const auto directory = directory_in(path);
  const auto names = names_before_rotation(name_in(path));
  for (const auto& name : names)
    if (families_.contains(directory + name)) return directory + name;
  std::string nearest = path;
  ptrdiff_t shared_max = 0;
  for (const auto& name : names) {
    const auto [begin, end] = origins_.equal_range(name);
    for (auto each = begin; each != end; ++each) {
      const auto& origin = each->second;
      const auto shared =
          std::mismatch(path.begin(), path.end(), origin.begin(), origin.end()).first - path.begin();
      if (shared > shared_max) nearest = origin;
      shared_max = std::max(shared_max, shared);
    }
  }
  return nearest;
}

// A file may have been both created and rotated since the last look.
void file_tracker::discover_rotated() {
  for (const auto& [origin, members] : families_) {
    if (!members.matches) continue;
    const auto name = std::string{name_in(origin)};
    for (const auto& directory : members.directories) {
      const auto [begin, end] = search_.list(directory).rotated.equal_range(name);
      if (begin == end || (directory + name != origin && status_of(directory + name))) continue;
      for (auto each = begin; each != end; ++each) {
        if (!members.keeps_extension && !each->second.starts_with(name)) continue;
        const auto path = directory + each->second;
        const auto status = status_of(path);
        if (!status || !status->is_regular || status->modified_ns <= members.since_ns) continue;
        const bool had_problem = problems_.contains(path);
        if (auto* file = add({path, *status}, origin)) {
          file->at.since_ns = members.since_ns;
          file->needs_evidence = true;
        } else if (!had_problem && problems_.contains(path)
                   && !rotation_mark{each->second, name}.is_usual(
                       static_cast<uint64_t>(std::distance(begin, end)))) {
          problems_.erase(path);
        }
      }
    }
  }
}

void file_tracker::discover_candidates() {
  std::map<std::string, std::vector<const tailed_file*>> places;
  for (const auto& file : files_) {
    if (!file->is_lost() && !seeks_its_copy(*file)) continue;
    places[directory_in(file->at.origin)].push_back(file.get());
    if (directory_in(file->at.path) != directory_in(file->at.origin))
      places[directory_in(file->at.path)].push_back(file.get());
  }
  for (const auto& [directory, lost] : places) {
    for (const auto* file : lost)
      if (const auto status = status_of(file->at.path); status && status->is_regular)
        if (auto* same = add({file->at.path, *status}, file->at.origin)) same->is_candidate = true;
    add_candidates_in(directory, lost);
    for (const auto& [name, type] : search_.list(directory).entries)
      if (type != DT_REG && !search_.list(directory + name + '/').rotated.empty())
        add_candidates_in(directory + name + '/', lost);
  }
}

void file_tracker::add_candidates_in(const std::string& directory,
                                     const std::vector<const tailed_file*>& lost) {
  for (const auto& entry : search_.list(directory).entries) {
    const auto status = status_of(directory + entry.name);
    if (!status || !status->is_regular || open_.contains(status->id())) continue;
    const auto names = names_before_rotation(entry.name);
    const auto owner = std::find_if(lost.begin(), lost.end(), [&](const auto* file) {
      const auto name = name_in(file->at.origin);
      return file->at.status.inode == status->inode || extends_name(entry.name, name)
             || std::find(names.begin(), names.end(), name) != names.end();
    });
    if (owner == lost.end()) continue;
    if (auto* file = add({directory + entry.name, *status}, (*owner)->at.origin)) file->is_candidate = true;
  }
}

// Null if the file is open already, or cannot be opened.
tailed_file* file_tracker::add(const found_file& found, const std::string& origin) {
  if (open_.contains(found.status.id())) return nullptr;
  auto opened = file_content::open(found.path);
  // logrotate sets the rights of a new file before it fills it.
  if (!opened && found.status.size > 0) problems_.emplace(found.path, opened.error());
  if (!opened) return nullptr;
  if (!*opened || (*opened)->status().id() != found.status.id()) {
    is_undecided_ = true;
    unsettled_origins_.insert(origin);
    return nullptr;
  }
  file_position position;
  position.path = found.path;
  position.origin = origin;
  position.directory = directory_hash(found.path);
  return &add(std::move(*opened), std::move(position));
}

tailed_file& file_tracker::add(std::unique_ptr<file_content> content, file_position position) {
  position.created_ns = content->status().born_ns;
  auto& file = *files_.emplace_back(std::make_unique<tailed_file>("", std::move(position)));
  open_[content->status().id()] = &file;
  file.attach(std::move(content));
  return file;
}

void file_tracker::inspect(tailed_file& file) {
  const auto before = file.at.status;
  const auto is_intact = file.inspect();
  if (!is_intact) {
    problems_.emplace(file.at.path, is_intact.error());
    return;
  }
  if (*is_intact) {
    const auto& now = file.at.status;
    if ((now.is_deleted && !before.is_deleted && !is_in_family(file.at) && has_its_directory(file.at))
        || (before.size == 0 && !now.is_same_version(before) && !file.is_rotated()))
      note_gap(file.at.origin, before.modified_ns);
    if (file.at.status.is_deleted && before.is_deleted && file.at.status.size > before.size)
      doubts_.holds(
          "deleted/" + file.at.path, std::to_string(now.inode),
          blocked(file.at.path
                      + " was deleted, but a program still writes to it; lines are lost once that program "
                        "pauses or the worker stops",
                  "have it reopen its log after a rotation"));
    return;
  }
  file_position position;
  position.path = file.at.path;
  position.origin = file.at.origin;
  position.directory = file.at.directory;
  position.since_ns = file.at.since_ns;
  auto& successor = add(std::move(file.content), std::move(position));
  successor.matches = file.matches;
  successor.needs_evidence = file.at.is_copy;
  successor.was_overwritten = file.was_overwritten = true;
  file.quiet_since = tailed_file::clock::now();
}

// -- lost files ---

void file_tracker::recover_lost() {
  const auto is_lost = [](const auto& file) { return file->is_lost(); };
  const auto needs_candidates = [](const auto& file) { return file->is_lost() || seeks_its_copy(*file); };
  if (std::none_of(files_.begin(), files_.end(), needs_candidates)) return;
  // An unreadable candidate matters only while a file is lost.
  const auto known_problems = problems_;
  discover_candidates();
  std::vector<tailed_file*> lost, unclaimed;
  for (const auto& file : files_) {
    if (!file->is_lost()) continue;
    const auto same = open_.find(file->at.status.id());
    if (same != open_.end() && same->second->is_new()) {
      auto match = match_same_file(*file, *same->second);
      if (match.is == outcome::yes)
        move_into(*file, std::move(match));
      else if (file->at.status.is_same_file(same->second->at.status))
        file->was_overwritten = same->second->was_overwritten = true;
    }
    if (file->is_lost()) lost.push_back(file.get());
  }
  for (const auto& file : files_)
    if (file->is_new() || (file->content && file->at.is_copy)) unclaimed.push_back(file.get());
  std::stable_partition(lost.begin(), lost.end(), [](const auto* file) { return !file->at.is_copy; });
  for (auto* file : lost)
    recover(*file, unclaimed);
  if (std::none_of(files_.begin(), files_.end(), is_lost)) problems_ = known_problems;
}

void file_tracker::recover(tailed_file& lost, std::vector<tailed_file*>& unclaimed) {
  const bool is_overdue = ++lost.searches >= searches_min && lost.is_quiet(search_time);
  auto match = find_content(lost, unclaimed, is_overdue && !lost.at.is_finished);
  if (match.is == outcome::yes) {
    std::erase(unclaimed, match.file);
    doubt_rotation(lost, match);
    move_into(lost, std::move(match));
  } else if (match.has_stalled && is_overdue) {
    await_copy(lost, match);
    unsettled_origins_.insert(lost.at.origin);
  } else if (match.is == outcome::not_yet || !is_overdue) {
    is_undecided_ = true;
    unsettled_origins_.insert(lost.at.origin);
  } else if (!may_be_unreadable(lost)) {
    give_up(lost);
  }
}

// If it were read as a new file, and then grew into the former one, its lines would be repeated.
void file_tracker::await_copy(tailed_file& former, const file_match& match) {
  auto& file = *match.file;
  const auto& subject = *stalled_copies_.insert(stalled_copy_prefix + file.at.path).first;
  file.is_held = doubts_.holds(
      subject, std::to_string(file.at.status.inode),
      blocked(joined(file.at.path, " has only the beginning of the ", former.at.offset,
                     " bytes that were read there: if it is a copy, its lines would be repeated, "
                     "and if it is a new log, any later lines of the former one are lost"),
              "finish the copy"));
  if (file.is_held) return;
  file.is_no_copy = former.at.is_finished = is_undecided_ = true;
}

bool file_tracker::may_be_unreadable(const tailed_file& lost) const {
  return std::any_of(problems_.begin(), problems_.end(), [&lost](const auto& problem) {
    const auto& path = problem.first;
    return path == lost.at.path || path == lost.at.origin
           || (path.ends_with('/') && lost.at.path.starts_with(path))
           || (directory_in(path) == directory_in(lost.at.path)
               && is_rotated_name(name_in(path), name_in(lost.at.origin)));
  });
}

void file_tracker::doubt_rotation(const tailed_file& lost, const file_match& match) {
  const auto& at = lost.at;
  const auto& copy = match.file->at;
  if (!match.doubt.empty()) doubts_.report(blocked(match.doubt, ""));
  if (at.is_finished || name_in(copy.path) == name_in(at.path)) return;
  // A log whose name has its date is compressed in place, and has no successor.
  const bool has_successor = without_compression_suffix(copy.path) != at.origin;
  const auto live = status_of(at.origin);
  const bool is_inode_reused = at.status.born_ns == 0 && live && live->born_ns >= copy.status.modified_ns;
  if (lost.was_overwritten && !lost.is_rotated() && !is_inode_reused)
    doubts_.report(
        blocked(joined(at.path, " was truncated after byte ", at.offset, ", and the rest is read from ",
                       copy.path, "; lines written between the copy and the truncation are lost"),
                use_renaming));
  else if (match.seen.end < at.known.end)
    doubts_.report(blocked(joined(at.path, " was deleted, and its copy ", copy.path,
                                  " is shorter; if it had more than ", at.offset, " bytes, the rest is lost"),
                           ""));
  else if (has_successor && !lost.was_overwritten && copy.status.inode != at.status.inode
           && (!live || live->size == 0))
    doubts_.report(
        blocked(joined("nothing was written to ", at.origin, " since it was rotated to ", copy.path,
                       "; if its program has not reopened it, what that program writes is lost"),
                ""));
}

void file_tracker::move_into(tailed_file& lost, file_match match) {
  auto& file = *match.file;
  auto& at = lost.at;
  const bool is_renamed = name_in(file.at.path) != name_in(at.path);
  if (!at.first_bytes && at.status.size == 0 && !file.is_rotated()
      && (has_its_directory(at) || at.status.inode == file.at.status.inode)
      && !file.at.status.is_same_version(at.status)) {
    note_gap(at.origin, at.status.modified_ns);
    gaps_[at.origin].is_empty_again = file.at.status.size == 0 && file.at.status.is_same_file(at.status);
  }
  if (at.first_bytes) {
    // The files that were rotated after this one have not been read.
    const bool was_newest = is_renamed && !lost.is_rotated();
    at.since_ns = was_newest ? std::max<int64_t>(1, file.at.status.modified_ns) : 0;
    at.created_ns = file.at.created_ns;
    at.first_bytes.reset();
    for (const auto& other : files_)
      if (was_newest && other->at.origin == at.origin) other->at.since_ns = at.since_ns;
    if (was_newest && families_.contains(at.origin)) families_[at.origin].since_ns = at.since_ns;
  }
  lost.is_sealed = is_renamed && lost.was_overwritten;
  const bool is_unchanged = file.at.status.is_same_version(at.status)
                            || (at.known.empty() && file.at.status.size == at.status.size);
  at.is_finished = at.is_copy || (at.is_finished && is_unchanged);
  if (match.seen.end < at.known.end && match.seen.end <= at.offset) {
    at.offset = match.seen.end;
    at.after_unfinished = false;
  }
  at.known = std::move(match.seen);
  if (!is_renamed && file.matches && file.at.path != at.path) at.origin = file.at.origin;
  lost.matches = file.matches;
  lost.was_overwritten = false;
  lost.searches = 0;
  note_path(lost, file.at.path);
  at.directory = file.at.directory;
  open_[file.at.status.id()] = &lost;
  lost.attach(std::move(file.content));
  file.is_forgotten = true;
  const auto known = families_.find(at.origin);
  const bool has_news =
      known == families_.end() || !known->second.directories.contains(directory_in(at.path))
      || (!known->second.keeps_extension && !name_in(at.path).starts_with(name_in(at.origin)));
  join_family(lost);
  // The next scan finds the other rotated files, which come before the newest one.
  if (is_renamed && (has_news || file.is_candidate)) {
    is_undecided_ = true;
    unsettled_origins_.insert(at.origin);
  }
}

void file_tracker::give_up(tailed_file& lost) {
  auto& at = lost.at;
  if (!at.is_finished && !(lost.is_rotated() && at.known.empty())) {
    if (has_its_directory(at)) note_gap(at.origin, at.status.modified_ns);
    if (at.known.empty()) adopt_strangers();
  }
  const bool was_empty = at.known.empty() && at.offset == 0;
  const bool is_covered = was_empty
                          && (at.status.size > 0 || lost.is_rotated()
                              || std::any_of(files_.begin(), files_.end(), [&at](const auto& file) {
                                   return file->is_new() && !file->is_candidate && !file->is_stranger()
                                          && file->is_rotated() && file->at.origin == at.origin;
                                 }));
  const bool was_truncated = lost.was_overwritten && !lost.is_rotated();
  if (!at.is_finished && !is_covered)
    doubts_.report(blocked(joined(at.path,
                                  was_truncated ? " was truncated or overwritten, and is read from its start"
                                                : " was deleted or overwritten",
                                  "; if it had more than ", at.offset, " bytes, the rest is lost"),
                           was_truncated ? use_renaming : ""));
  mark_missing(lost);
  // An empty file in its place may yet become its copy.
  const auto successor = status_of(at.path);
  if (!successor || successor->size > 0 || at.known.whole.bytes < remembered_bytes_min)
    lost.is_forgotten = lost.is_forgotten || lost.was_overwritten || successor;
}

void file_tracker::keep_copies_among_candidates() {
  if (std::none_of(files_.begin(), files_.end(), [](const auto& file) { return seeks_its_copy(*file); }))
    return;
  for (const auto& file : files_) {
    if (!file->is_candidate || !file->is_new() || !take_as_copy(*file) || !file->at.is_copy) continue;
    file->is_candidate = false;
    join_family(*file);
    is_undecided_ = true;
    unsettled_origins_.insert(file->at.origin);
  }
}

// -- files outside the globs ---

bool file_tracker::matches_glob(const std::string& path) const {
  return std::any_of(globs_.begin(), globs_.end(),
                     [&path](const auto& glob) { return glob_matches(glob, path); });
}

void file_tracker::note_gap(const std::string& origin, int64_t since_ns) {
  gaps_.try_emplace(origin, gap{since_ns, searches_min});
}

void file_tracker::age_gaps() {
  for (auto& [origin, each] : gaps_) {
    --each.scans_left;
    const auto is_its_copy = [&log = origin, since_ns = each.since_ns](const auto& file) {
      return file->content && file->at.origin == log && file->is_rotated() && !file->is_candidate
             && (!file->is_stranger() || file->at.status.size == 0)
             && file->at.status.modified_ns >= since_ns;
    };
    if (!each.is_empty_again || std::any_of(files_.begin(), files_.end(), is_its_copy)) continue;
    is_undecided_ = is_undecided_ || each.scans_left > 0;
    if (each.scans_left == 0)
      doubts_.report(blocked(
          joined(origin,
                 " has changed since it was last seen, but is still empty, and no copy was found; if it "
                 "was written and truncated, those lines are lost"),
          use_renaming));
  }
  std::erase_if(gaps_, [](const auto& each) { return each.second.scans_left == 0; });
}

// True if there was any to adopt.
bool file_tracker::adopt_strangers() {
  std::map<std::string_view, std::vector<tailed_file*>> by_origin;
  for (const auto& file : files_)
    if (file->is_stranger()) by_origin.try_emplace(file->at.origin);
  for (const auto& file : files_)
    if (const auto members = by_origin.find(file->at.origin);
        members != by_origin.end() && file->content && !file->is_candidate)
      members->second.push_back(file.get());
  bool has_adopted = false;
  for (const auto& [origin, members] : by_origin)
    for (auto* file : members) {
      if (!file->is_stranger() || !has_evidence(*file, members)) continue;
      file->needs_evidence = file->is_skipped = false;
      file->is_adopted = has_adopted = true;
    }
  return has_adopted;
}

bool file_tracker::has_evidence(tailed_file& stranger, const std::vector<tailed_file*>& members) {
  const auto& at = stranger.at;
  const rotation_mark mark{name_in(at.path), name_in(at.origin)};
  bool is_named_alike = false;
  for (const auto* other : members) {
    if (other->is_stranger() || !other->is_rotated() || (other->matches && !other->was_renamed)) continue;
    if (is_later_rotation(*other, stranger, members.size())) return true;
    is_named_alike =
        is_named_alike
        || (other->was_the_log && mark.has_pattern_of({name_in(other->at.path), name_in(at.origin)}));
  }
  if (const auto found = gaps_.find(at.origin); found != gaps_.end() && mark.is_usual(members.size())) {
    const auto since_ns = found->second.since_ns;
    if (at.status.modified_ns >= since_ns && (at.status.born_ns == 0 || at.status.born_ns >= since_ns))
      return true;
  }
  // A usual name has shown that it was rotated earlier.
  if (is_named_alike && stranger.is_skipped && !mark.is_usual(members.size()))
    doubt_unread(at.path, at.status.inode,
                 joined(at.path,
                        " is not read: no glob matches it, and it does not seem to be a new rotated form of ",
                        at.origin));
  return false;
}

// Names such as app-2.log are not followed, because they may as well be the logs of other processes.
void file_tracker::doubt_unread_rotations(const tailed_file& moved) {
  const auto& at = moved.at;
  const auto directory = directory_in(at.path);
  const rotation_mark known{name_in(at.path), name_in(at.origin)};
  if (known.numbers.empty()) return;
  std::set<std::vector<uint64_t>> followed;
  for (const auto& file : files_)
    if (file->at.origin == at.origin && !file->is_candidate)
      followed.insert(rotation_mark{name_in(file->at.path), name_in(at.origin)}.numbers);
  for (const auto& entry : search_.list(directory).entries) {
    const rotation_mark mark{entry.name, name_in(at.origin)};
    if (!mark.has_pattern_of(known) || followed.contains(mark.numbers)) continue;
    const auto path = directory + entry.name;
    const auto status = status_of(path);
    if (status && status->modified_ns > at.status.modified_ns && !open_.contains(status->id())
        && !matches_glob(path))
      doubt_unread(path, status->inode,
                   joined(path, " may be a rotated form of ", at.origin,
                          ", and is not read; its lines are lost unless a glob matches it"));
  }
}

void file_tracker::doubt_unread(const std::string& path, uint64_t inode, const std::string& message) {
  doubts_.holds("unread/" + path, std::to_string(inode),
                blocked(message, "to read it, first match it in paths"));
}

// -- new files ---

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

// -- the end of a scan ---

void file_tracker::retire(tailed_file& file) {
  auto& at = file.at;
  file.is_forgotten = file.is_forgotten || file.is_candidate;
  if (!file.content || file.is_forgotten) return;
  const auto members = families_.find(at.origin);
  if (file.matches
      || (!at.status.is_deleted && members != families_.end() && members->second.matches && is_in_family(at)))
    file.wanted_at = tailed_file::clock::now();
  if (file.has_unread() || file.has_unfinished_line()) return;
  const bool is_quiet = file.is_quiet(retirement_time);
  // No program opens a log under its rotated name. One that has just closed it may have added a line.
  const auto has_lost_its_writer = [&file] {
    const auto is_open = file.content->is_open_for_writing();
    return (is_open ? !*is_open : file.is_unmodified(retirement_time)) && file.content->is_unchanged();
  };
  if (!at.is_finished && (file.is_rotated() || at.status.is_deleted) && !file.is_new() && !file.problem
      && (is_quiet || file.is_sealed || has_lost_its_writer())) {
    at.is_finished = true;
    file.needs_saving = true;
  }
  if (!is_quiet || tailed_file::clock::now() - file.wanted_at < retirement_time) return;
  mark_missing(file);
}

void file_tracker::save(position_changes& changes) {
  size_t missing = 0;
  for (auto each = files_.rbegin(); each != files_.rend(); ++each) {
    auto& file = **each;
    if (file.at.is_missing && ++missing > missing_files_max) file.is_forgotten = true;
    if (file.is_forgotten && !file.key.empty()) changes[file.key] = std::nullopt;
    if (file.is_forgotten || file.is_stranger() || !std::exchange(file.needs_saving, false)) continue;
    if (file.key.empty()) file.key = joined("file/", next_number_++);
    changes[file.key] = file.at.encode();
  }
  std::erase_if(files_, [](const auto& file) { return file->is_forgotten; });
}

} // namespace pessoa::connect
