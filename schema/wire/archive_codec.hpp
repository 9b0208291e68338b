// Checks of chains and signs of life in wire form, for nodes and clients.
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/archive_contents.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::wire {

// Require: `out` has the size of the vector.
void write_chain_checks(const std::vector<chain_check>& checks, capnp::List<ChainCheck>::Builder out);
void write_signs(const std::vector<sign_of_life>& signs, capnp::List<SignOfLife>::Builder out);

// Error: invalid_argument, for too many entries or a value out of range.
result<std::vector<chain_check>> read_chain_checks(capnp::List<ChainCheck>::Reader in);
std::vector<sign_of_life> read_signs(capnp::List<SignOfLife>::Reader in);

} // namespace pessoa::wire
