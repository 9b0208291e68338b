// Changes of users and rules in wire form: for clients, peers and the metadata log alike.
#pragma once

#include "schema/access/access_records.hpp"
#include "schema/base/result.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::wire {

void write_rule(const access_rule& rule, AccessRule::Builder out);
void write_access_change(const access_changed& change, AccessChange::Builder out);
// Error of both: invalid_argument, for an unknown name or too many entries.
result<access_rule> read_rule(AccessRule::Reader in);
result<access_changed> read_access_change(AccessChange::Reader in);

} // namespace pessoa::wire
