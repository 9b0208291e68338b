// A TCP connection as a KJ stream, with fewer system calls than KJ's own: it does not read a socket that it knows to be empty,
// and a read of a small header also fetches the bytes behind it.
#pragma once

#include <kj/async-io.h>
#include <kj/async-unix.h>

namespace pessoa {

// Requires: the socket is connected and non-blocking. Throws a kj::Exception if `port` cannot watch it.
kj::Own<kj::AsyncIoStream> make_tcp_stream(kj::UnixEventPort& port, kj::AutoCloseFd socket);

} // namespace pessoa
