// Lets a loop of the operating system wait for descriptors that are no sockets.
#pragma once

#include "schema/seams/io_loop.hpp"

#include <kj/async-unix.h>

namespace pessoa {

// Only on the loop. Requires: it is one of make_system_network().
kj::UnixEventPort& event_port_of(io_loop& loop);

} // namespace pessoa
