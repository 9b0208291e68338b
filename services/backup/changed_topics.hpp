// The topics that an earlier run has restored from a backup, and that have been used since.
#pragma once

#include "pessoa/admin.hpp"
#include "services/backup/manifest.hpp"

namespace pessoa::backup {

// Those with more records or other committed offsets than the backup has.
client::result<std::vector<client::topic_info>> find_changed_topics(const client::admin& admin,
                                                                    const manifest& backup);

// The id of the cut for topics that are restored beside these: they are no longer of one moment with them. It is the same for
// a run that is repeated.
std::string cut_beside(const std::vector<client::topic_info>& changed, const std::string& saved_cut);

} // namespace pessoa::backup
