// Whether a registry or a console can serve with the settings that it was started with.
#pragma once

#include "schema/seams/io_loop.hpp"
#include "services/program/interrupt.hpp"
#include "tools/console/api/sessions.hpp"

namespace pessoa::console::rest {

// For a registry that was started for an open cluster, and that the cluster denies.
inline constexpr const char* secured_cluster_remedy =
    "the cluster is secured, so restart the registry with --client-settings FILE, where FILE has the lines "
    "security.protocol=sasl_ssl and ssl.ca.location=PEM; 'pessoa security authority' prints that PEM";

// Blocks until a node has answered, or all have failed. On a secured cluster a TLS handshake counts as an answer.
client::result<void> check_cluster(session_store& sessions, io_loop& loop);

// Waits until a node accepts the registry's connection, and says why it waits. Returns false after a signal.
// Errors: those that waiting cannot mend, such as denied.
client::result<bool> await_cluster(program::console& term, session_store& sessions, io_loop& loop,
                                   const program::interrupts& signals);

} // namespace pessoa::console::rest
