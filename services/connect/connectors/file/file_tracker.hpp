// Keeps the files of a source in step with the file system: new ones, renamed ones, copies, and those that are gone.
//
// A file is *lost* while no open file has its content, as at the start or after a truncation. A *family* is the files that have
// one origin: a log and its rotated forms. docs/reference/connectors/file-source.md
#pragma once

#include "services/connect/connectors/file/file_identity.hpp"
#include "services/connect/connectors/file/file_search.hpp"

#include <set>

namespace pessoa::connect {

class file_tracker {
public:
  using file_list = std::vector<std::unique_ptr<tailed_file>>;

  struct stored_files {
    std::map<std::string, file_position> positions;
    std::set<std::string> skipped; // keys of compressed files that predate the connector
  };
  static constexpr std::string_view skipped_prefix = "skipped/";

  // `doubts` outlives it.
  file_tracker(std::vector<std::string> globs, stored_files stored, doubt_book& doubts);

  // Adds warnings and changed positions to the batch.
  void scan(source_batch& batch);

  // -- as of the last scan ---
  [[nodiscard]] const file_list& files() const { return files_; } // in the order of their discovery
  [[nodiscard]] const file_problems& problems() const { return problems_; }
  // A later scan will decide about some file.
  [[nodiscard]] bool is_undecided() const { return is_undecided_; }

private:
  static constexpr const char* stalled_copy_prefix = "copy/";

  using file_id = std::pair<uint64_t, uint64_t>;
  struct family {
    int64_t since_ns = 0;
    std::set<std::string> directories;
    bool matches = false;
    bool keeps_extension = false; // as in app.1.log
  };

  // A log may have been rotated, and no file shows to which name.
  struct gap {
    int64_t since_ns = 0;
    int64_t scans_left = 0;
    bool is_empty_again = false; // the log was empty, and only its time has changed
  };

  // -- discovery ---
  void gather_families();
  void discover();
  void discover_rotated();
  void discover_passed_targets(const found_file& target, const std::map<file_id, found_file>& matching);
  void discover_candidates();
  void add_candidates_in(const std::string& directory, const std::vector<const tailed_file*>& lost);
  tailed_file* add(const found_file& found, const std::string& origin);
  tailed_file& add(std::unique_ptr<file_content> content, file_position position);
  void join_family(tailed_file& file);
  [[nodiscard]] std::string origin_of(const std::string& path) const;
  void note_path(tailed_file& file, const std::string& path);
  void inspect(tailed_file& file);

  // -- lost files, in lost_files.cpp ---
  void recover_lost();
  void recover(tailed_file& lost, std::vector<tailed_file*>& unclaimed);
  void move_into(tailed_file& lost, file_match match);
  void doubt_rotation(const tailed_file& lost, const file_match& match);
  void give_up(tailed_file& lost);
  void keep_copies_among_candidates();
  [[nodiscard]] bool may_be_unreadable(const tailed_file& lost) const;

  // -- files outside the globs, there too ---
  void note_gap(const std::string& origin, int64_t since_ns);
  void age_gaps();
  void note_deletion(const tailed_file& file);
  void doubt_unseen_logs();
  bool adopt_strangers();
  bool has_evidence(tailed_file& stranger, const std::vector<tailed_file*>& members);
  void doubt_unread_rotations(const tailed_file& moved);
  [[nodiscard]] bool matches_glob(const std::string& path) const;

  // -- new files, in new_files.cpp ---
  void judge_new_files();
  result<void> judge(tailed_file& file);
  result<bool> take_as_copy(tailed_file& file);
  bool take_as_replacement(tailed_file& file);
  result<bool> holds_back_compressed(tailed_file& file);
  [[nodiscard]] bool was_read_uncompressed(const tailed_file& file) const;
  void await_copy(tailed_file& former, const file_match& match);
  result<void> begin_reading(tailed_file& file);

  void doubt_unread(const std::string& path, uint64_t inode, const std::string& message);
  void retire(tailed_file& file);
  void save(position_changes& changes);

  std::vector<std::string> globs_;
  doubt_book& doubts_;
  std::set<std::string> skipped_;
  file_search search_;
  file_list files_;
  uint64_t next_number_ = 0;        // for keys
  std::map<std::string, gap> gaps_; // by origin

  // -- of the current scan ---
  std::map<std::string, family> families_;          // by origin
  std::multimap<std::string, std::string> origins_; // by their names
  std::map<file_id, tailed_file*> open_;
  std::set<std::string> unsettled_origins_;    // their new files wait for a lost one
  std::map<std::string, int64_t> outrun_logs_; // by origin: when its deleted log was last written
  file_problems problems_;
  notes warnings_;
  position_changes newly_skipped_;
  std::set<std::string> stalled_copies_; // as subjects of doubts
  bool is_undecided_ = false;
};

} // namespace pessoa::connect
