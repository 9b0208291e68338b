// Recognises what an object holds by its first bytes.
#pragma once

#include "pessoa/connect.hpp"

namespace pessoa::connect {

enum class object_compression : uint8_t { none, gzip, zstd };

object_compression compression_of(std::string_view front);
object_compression compression_by_name(std::string_view key);

// Error: blocked, if content that begins so cannot be split into lines.
result<void> check_is_text(std::string_view front, const std::string& subject);

} // namespace pessoa::connect
