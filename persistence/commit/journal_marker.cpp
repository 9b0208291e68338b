#include "persistence/commit/journal_marker.hpp"

namespace pessoa::persistence {

journal_marker::journal_marker(storage_env& env, const std::string& directory)
    : env_(env), directory_(directory), path_(directory + "-in-use.tmp") {}

void journal_marker::create() const { static_cast<void>(env_.open_file(path_, open_mode::create)); }

result<void> journal_marker::remove() const {
  PESSOA_CHECK(env_.remove_file(path_));
  return env_.sync_directory(parent_directory(path_));
}

result<void> journal_marker::check_absent() const {
  if (!env_.exists(path_)) return {};
  return error{ec::corrupt_data,
               "the files of " + directory_
                   + " are missing, and the newest records and metadata were only there: put them back. "
                   + "If they are gone, replace this node, or remove " + path_ + " to start with that loss"};
}

} // namespace pessoa::persistence
