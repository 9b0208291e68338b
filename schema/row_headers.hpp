// The headers of a captured row, for the source that writes them and the tools that read them:
// docs/reference/connectors/postgres-source.md.
#pragma once

#include <string_view>

namespace pessoa::captured_row {

inline constexpr const char *source_header = "source", *json_nulls_header = "json-nulls",
                            *money_header = "money";
// The topic has had the row before; or the source cannot tell.
inline constexpr const char *again_header = "again", *maybe_again_header = "maybe-again";

// Empty if the record has none.
template <class Record>
std::string_view header_of(const Record& record, std::string_view name) {
  for (const auto& header : record.headers)
    if (header.key == name && header.value) return *header.value;
  return {};
}

// again_header or maybe_again_header, if a snapshot has given the record one; otherwise empty.
template <class Record>
std::string_view repeat_header_of(const Record& record) {
  if (header_of(record, "op") != "snapshot") return {};
  for (const char* name : {again_header, maybe_again_header})
    if (!header_of(record, name).empty()) return name;
  return {};
}

} // namespace pessoa::captured_row
