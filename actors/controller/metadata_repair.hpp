// Opens the metadata log of a node, and replaces it by an empty one if it is damaged or gone. docs/internals/protocols/raft.md.
#pragma once

#include "actors/controller/metadata_log.hpp"
#include "actors/environment.hpp"
#include "persistence/data_directory.hpp"

namespace pessoa::actors {

// As open_metadata_log(). A damaged log is set aside, except for its vote file, and the result is `recovering`. That needs
// other voters: those that the directory has noted, or `may_join`. Without them nothing is touched, and the error is
// corrupt_data with a remedy. Blocking.
result<metadata_log> open_or_repair_metadata_log(const environment& env,
                                                 persistence::data_directory& directory,
                                                 const metadata_log_settings& settings, bool may_join);

} // namespace pessoa::actors
