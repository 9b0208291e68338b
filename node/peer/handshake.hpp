// Checks the handshake of a connection between nodes. Pure.
#pragma once

#include "node/peer/peer_links.hpp"
#include "protocol/metadata/node_rules.hpp"
#include "schema/wire/peer_signals.hpp"

namespace pessoa::node {

// Of the protocol behind the handshake. Releases one apart work together.
inline constexpr uint16_t link_version_min = peer::version_min, link_version_max = peer::version_max;

// The part of a hello that says who calls.
wire::link_hello hello_from(const peer_self& self);

// The version that both speak; this node at most `own_max`.
// Error: unsupported_version, with the remedy for a caller that is too old, else with both ranges.
result<uint16_t> common_version(const wire::link_hello& hello, uint16_t own_max);

// Why this node has no link of that version with the node; ec::none: it may have one.
error judge_release(node_id node, uint16_t version, const peer_links_hooks& hooks);
// The other side's refusal. Releases before 0.4 answer unsupported_version without a remedy; this adds it.
error explain_refusal(const std::string& who, const error& why);

// Why this node refuses the caller. ec::none: the caller is another node of this cluster, with its registered
// directory, and expects this node. Errors: wrong_cluster, not_found (another node is meant),
// directory_foreign, directory_in_use (it says that it is this very node).
error judge(const wire::link_hello& hello, const peer_self& self,
            const std::optional<directory_id>& known_directory);

// The address at which a node can be reached. If it listens on all addresses, the host is that of `seen_at`
// (HOST:PORT). Empty when `address` is none.
std::string reachable(const std::string& address, const std::string& seen_at);
// Where a node that advertises a host name is probably reached without DNS: at the host of `seen_at`. Empty if it advertises an IP address.
std::string source_address(const std::string& address, const std::string& seen_at);
using protocol::is_everywhere;

} // namespace pessoa::node
