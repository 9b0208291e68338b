// Leader epochs for offsets that a program has chosen for a group, so that a later truncation is detected.
#pragma once

#include "client/rpc/group_calls.hpp"

namespace pessoa::client {

// Blocks. An offset gets no epoch if it lies beyond the end, or if no leader can be asked: a seek needs none.
void add_epochs(const cluster& of, std::vector<sought_offset>& wanted);

} // namespace pessoa::client
