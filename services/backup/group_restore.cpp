#include "services/backup/group_restore.hpp"

#include "services/backup/backup_directory.hpp"

namespace pessoa::backup {

client::result<void> restore_group(const client::backup_access& to, const std::string& group,
                                   const std::vector<client::group_offset>& offsets) {
  auto done = to.restore_group(group, offsets);
  if (done || done.error().code != ec::invalid_argument) return done;
  return with_hint({ec::topic_restoring, done.error().message},
                   "stop the group's consumers, and run the command again");
}

} // namespace pessoa::backup
