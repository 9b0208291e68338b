// Reports of load between nodes, to their wire form and back.
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/load_reports.hpp"
#include "schema/wire/peer.capnp.h"

namespace pessoa::wire {

void write_load_report(const load_report& report, PeerLoadReport::Builder out);
// Error: malformed_message, for a list that is too long or a rate that is no amount.
result<load_report> read_load_report(PeerLoadReport::Reader in);

} // namespace pessoa::wire
