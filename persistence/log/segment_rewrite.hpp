// Compaction of a segmented log: the implementation of log_rewrite.hpp.
#pragma once

#include "persistence/log/log_reader.hpp"

namespace pessoa::persistence {

// See partition_log::rewrite().
result<std::unique_ptr<log_rewrite>> begin_rewrite(shared_log& log, log_reader& reader, offset end);

} // namespace pessoa::persistence
