// The calls of `Admin` that move partitions and stop or remove nodes: their parameters, and their answers.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

// Error of all: invalid_argument.
result<api::operator_request> read_operator_request(wire::Admin::MovePartitionParams::Reader in);
result<api::operator_request> read_operator_request(wire::Admin::ConfigureMovesParams::Reader in);
result<api::operator_request> read_operator_request(wire::Admin::ElectLeaderParams::Reader in);
result<api::operator_request> read_operator_request(wire::Admin::CanStopParams::Reader in);
result<api::operator_request> read_operator_request(wire::Admin::DrainNodeParams::Reader in);
result<api::operator_request> read_operator_request(wire::Admin::RemoveNodesParams::Reader in);
result<elect_leader_request> read_bucket_election(wire::Admin::ElectFromBucketParams::Reader in);

void write_decision(const controller_outcome& outcome, wire::Decision::Builder out);

kj::Promise<void>
report_moves(rpc_caller& caller,
             capnp::CallContext<wire::Admin::MovesParams, wire::Admin::MovesResults> context);

} // namespace pessoa::node
