// The header by which a record tells queues when it is due.
#pragma once

#include "schema/base/result.hpp"
#include "schema/batch/record.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace pessoa {

inline constexpr std::string_view due_header = "pessoa-due";
// Workers give the header this name in a topic without index.due, which would refuse it. It delays nothing.
inline constexpr std::string_view inactive_due_header = "pessoa.due";

// For a record that is passed on from another topic: its due time holds in each topic with index.due, and is kept in the others.
template <class Headers>
void adapt_due_headers(Headers& headers, bool has_index) {
  for (auto& header : headers)
    if (header.key == (has_index ? inactive_due_header : due_header))
      header.key = has_index ? due_header : inactive_due_header;
}

// Milliseconds since 1970, or RFC 3339, whose fraction is rounded up. Error: invalid_record, whose message follows the text.
result<timestamp> parse_due_time(std::string_view text);

// The last such header of the record; null if it has none.
[[nodiscard]] const header_view* find_due_header(const record_view& record);

// no_timestamp without a header that can be read.
[[nodiscard]] timestamp due_time_of(const record_view& record);
[[nodiscard]] timestamp due_time_in(std::optional<byte_view> header_value);

} // namespace pessoa
