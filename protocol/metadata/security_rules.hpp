// The controller's rules for the way from an open cluster to one that enforces: no node without the secret is in the latter.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

namespace pessoa::protocol {

// Errors: denied, while a node lacks the secret; unsupported_version; those of access_state::check().
result<void> check_access_change(const access_changed& change, const metadata_image& image);
// The record for a change. Sets user_change::created and `relaxed`, whatever the caller has put there.
access_changed access_record(access_changed change, const metadata_image& image);
// Error: denied.
result<void> check_node_security(const node_registered& coming, const metadata_image& image);
// The first node with the secret sets the cluster's mode: enforcing if it was founded with it. None: there is nothing to set.
security_mode first_security_mode(const node_registered& coming, const metadata_image& image);

} // namespace pessoa::protocol
