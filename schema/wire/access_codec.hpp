// Changes of users and rules in wire form: for clients, peers and the metadata log alike.
#pragma once

#include "schema/access/security_status.hpp"
#include "schema/base/result.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::wire {

void write_rule(const access_rule& rule, AccessRule::Builder out);
void write_access_change(const access_changed& change, AccessChange::Builder out);
// Error of both: invalid_argument, for an unknown name or too many entries.
result<access_rule> read_rule(AccessRule::Reader in);
result<access_changed> read_access_change(AccessChange::Reader in);
void write_quotas(const std::vector<quota_change>& quotas, capnp::List<Quota>::Builder out);
result<std::vector<quota_change>> read_quotas(capnp::List<Quota>::Reader in);
result<security_mode> read_security_mode(SecurityMode in);
void write_security_status(const std::vector<node_security_status>& nodes,
                           capnp::List<NodeSecurity>::Builder out);
result<std::vector<node_security_status>> read_security_status(capnp::List<NodeSecurity>::Reader in);

} // namespace pessoa::wire
