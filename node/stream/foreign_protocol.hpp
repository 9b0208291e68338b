// Guesses from its first bytes which protocol a client on the wrong port speaks. For log lines and error
// answers only.
#pragma once

#include "schema/base/bytes.hpp"

#include <array>

namespace pessoa::node {

enum class foreign_protocol { unknown, http, http2, kafka, pessoa_rpc, pessoa_peer, tls, ssh };

// The first bytes of a frame between nodes. No other protocol on our ports begins with these, and no text does.
inline constexpr std::array<uint8_t, 4> peer_magic{0xb9, 'P', 'L', 'K'};

// The answer to an HTTP client: 400, with "This port speaks WHAT, not HTTP." and the hint as its body.
std::string http_refusal(std::string_view what, std::string_view hint);

// `first` holds the first bytes of the connection, 8 if there were as many. Plausible, not certain.
foreign_protocol recognise(byte_view first);

const char* name_of(foreign_protocol protocol); // "HTTP"

// At most `count` bytes, for a log line.
std::string quoted(byte_view data, size_t count = 16);

} // namespace pessoa::node
