// Finds files by globs, in which `**` stands for any number of directories. It is made to be asked many times a second.
#pragma once

#include "services/connect/connectors/file/file_content.hpp"

namespace pessoa::connect {

struct found_file {
  std::string path;
  file_status status;
};

using file_problems = std::map<std::string, error>; // by path

// The target, if the path names a symbolic link: rotation happens there.
std::string resolve_link(const std::string& path);

class file_search {
public:
  struct listing {
    struct entry {
      std::string name;
      unsigned char type = 0; // DT_*
    };
    std::vector<entry> entries;
    std::multimap<std::string, std::string> rotated; // names, by a name before rotation
  };

  // Regular files. A path that cannot be searched is added to `problems`, and the others go on.
  std::vector<found_file> find(const std::string& glob, file_problems& problems);
  // Empty if the directory is missing or unreadable. `directory` ends with a slash.
  const listing& list(const std::string& directory);
  // Until this call, a directory is read at most once.
  void next_round();

private:
  struct cached_listing {
    listing content;
    file_status status;
    std::optional<error> failure;
    bool is_current = false; // in this round
    bool is_reliable = false;
  };
  struct walk;

  const cached_listing& read_directory(const std::string& directory);
  void descend(walk& state, const std::string& directory, size_t depth);

  std::map<std::string, cached_listing> directories_;
};

bool glob_matches(const std::string& glob, const std::string& path);

} // namespace pessoa::connect
