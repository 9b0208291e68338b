// Decides whether a file has the lines of another: as the same file, as its replacement, or as a copy.
//
// Content alone cannot tell, because logs may begin alike. So names and times must agree too.
#pragma once

#include "services/connect/connectors/file/tailed_file.hpp"

namespace pessoa::connect {

struct file_match {
  enum class outcome : uint8_t { no, yes, not_yet }; // not_yet: the file may be a copy that is being made
  outcome is = outcome::no;
  tailed_file* file = nullptr;
  fingerprint seen = {}; // of what `file` shares with the other
  std::string doubt = {};
  bool has_stalled = false; // with not_yet: the file has stopped growing
};

// `file` has the device and inode of `lost`. A failure to read counts as no match.
file_match match_same_file(const tailed_file& lost, tailed_file& file);

// `file` has taken the place of `former`, as after a remount or `cp -a`.
file_match match_replacement(const tailed_file& former, tailed_file& file);

// The file that has the content of `lost` now. `accepts_shorter`: also a copy that was made before the last read.
file_match find_content(const tailed_file& lost, const std::vector<tailed_file*>& files,
                        bool accepts_shorter);

// All of `file` is in `original`, and has been read there.
result<file_match> match_copy(tailed_file& original, tailed_file& file);

// `file` is named as `rotated` is, and the log seems to have moved there later. `count`: the files of that log.
bool is_later_rotation(const tailed_file& rotated, const tailed_file& file, uint64_t count);

} // namespace pessoa::connect
