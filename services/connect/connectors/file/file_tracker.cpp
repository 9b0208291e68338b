#include "services/connect/connectors/file/file_tracker.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/file/rotated_names.hpp"

#include <algorithm>
#include <dirent.h>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;

constexpr auto retirement_time = 30s;
constexpr size_t missing_files_max = 1000;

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
  doubt_unseen_logs();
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
    if (now.is_deleted && !before.is_deleted) note_deletion(file);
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
