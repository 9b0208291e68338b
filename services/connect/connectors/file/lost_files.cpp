// Finds the files that a rotation has moved or copied, also beyond the globs.
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/file/file_tracker.hpp"
#include "services/connect/connectors/file/rotated_names.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;
using outcome = file_match::outcome;

// One listing can miss a copy that is being made, renamed or compressed, however long the scan takes.
constexpr auto search_time = 300ms;
constexpr int64_t searches_min = 4;
constexpr int64_t remembered_bytes_min = 1024;
constexpr const char* use_renaming = "rotate by renaming, not with copytruncate";

} // namespace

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

// A rotation creates the next log at once. If the present one is much younger than this deletion, others may have come and gone.
void file_tracker::note_deletion(const tailed_file& file) {
  constexpr std::chrono::nanoseconds rotation_time = 500ms;
  const auto& deleted = file.content->status();
  const auto log = status_of(file.at.origin);
  const auto is_known_successor = [&](const auto& other) {
    return !other->is_new() && other->at.origin == file.at.origin
           && other->at.status.born_ns > deleted.born_ns;
  };
  if (log && log->born_ns > deleted.changed_ns + rotation_time.count()
      && std::ranges::none_of(files_, is_known_successor))
    outrun_logs_[file.at.origin] = deleted.modified_ns;
}

// Files expire in their order, so a copy of the deleted log shows that the later ones are there too.
void file_tracker::doubt_unseen_logs() {
  for (const auto& [origin, modified_ns] : std::exchange(outrun_logs_, {}))
    if (std::ranges::none_of(files_, [&](const auto& file) {
          return file->at.is_copy && file->at.origin == origin && file->at.status.modified_ns >= modified_ns;
        }))
      doubts_.report(blocked(origin
                                 + " was deleted and created again while the source could not look; if it "
                                   "was rotated more than once, the logs in between may be lost",
                             "keep more rotated files"));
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

} // namespace pessoa::connect
