// The part of a view's cache that is on disk, in LevelDB. It lasts only as long as this object, so nothing is logged or synced.
#pragma once

#include "services/sql/operators/state_table.hpp"

#include <memory>
#include <string>

namespace pessoa::persistence {
class storage_env;
}

namespace pessoa::view {

// It replaces the directory `path`, and removes it at its end. `env` outlives it. `memory_bytes` is for its buffers.
std::unique_ptr<sql::spill_store> make_spill_files(persistence::storage_env& env, std::string path,
                                                   size_t memory_bytes);

} // namespace pessoa::view
