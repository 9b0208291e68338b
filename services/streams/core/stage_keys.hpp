// Which keys of a stage's inputs must each lie in one partition. Pure. docs/internals/protocols/split-keys.md
#pragma once

#include "client/core/split_keys.hpp"
#include "services/streams/core/plan.hpp"

namespace pessoa::streams {

// `compacted`: among the application's inputs and outputs. It has no topics if all inputs are repartitions.
client::key_scope key_scope_of(const plan& of, size_t stage, const std::set<std::string>& compacted);

} // namespace pessoa::streams
