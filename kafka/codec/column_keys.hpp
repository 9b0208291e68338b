// The keys by which `pessoa mirror` asks DescribeConfigs for a topic's description and ownership. A node lists them only if the
// request names them, so other clients never see them, and Kafka ignores keys that it does not know.
#pragma once

#include <cstddef>
#include <string_view>

namespace pessoa::kafka {

// shared_columns::digest() as a decimal number.
inline constexpr std::string_view columns_digest_key = "pessoa.columns.digest";
// Answered only in a request for one topic, with the publisher, the owner, and then the JSON in parts. Each is an entry of this name.
inline constexpr std::string_view columns_key = "pessoa.columns";
// topic_ownership: its settled owner, and "true" or "false".
inline constexpr std::string_view owner_key = "pessoa.owner", committed_only_key = "pessoa.committed.only";
inline constexpr size_t columns_part_bytes_max = 32'000; // a string of Kafka's has at most 32,767

} // namespace pessoa::kafka
