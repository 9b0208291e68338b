#include "services/backup/ownership_restore.hpp"

#include "services/backup/backup_directory.hpp"

namespace pessoa::backup {

namespace {

client::result<void> change_what_differs(const client::admin& admin, const client::topic_info& copy,
                                         const topic_ownership& original) {
  if (copy.owner != original.owner) PESSOA_CHECK(admin.set_owner(copy.name, original.owner));
  if (original.owner.empty() && copy.committed_only != original.committed_only)
    return admin.set_committed_only(copy.name, original.committed_only);
  return {};
}

} // namespace

client::result<void> restore_ownership(const client::admin& admin, const client::topic_info& copy,
                                       const topic_ownership& original) {
  auto done = change_what_differs(admin, copy, original);
  if (done || done.error().code != ec::unsupported_version) return done;
  return with_hint({ec::unsupported_version, "the cluster cannot store the owner and isolation of topic "
                                                 + copy.name + ": " + done.error().message},
                   "upgrade all its nodes to release 0.7 or later");
}

} // namespace pessoa::backup
