// Cap'n Proto 0.9 expects the compiler to reverse its operator==, which C++23 forbids beside an operator!= (P2468). Its own
// capnp/blob.h then does not compile. This header stands before the library's, and adds the two operators.
#pragma once

#include_next <kj/string.h>

namespace kj {
inline bool operator==(const char* left, const StringPtr& right) { return right == StringPtr{left}; }
inline bool operator!=(const char* left, const StringPtr& right) { return right != StringPtr{left}; }
} // namespace kj
