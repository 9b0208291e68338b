// How a key or a value names its schema: by a zero byte and an id of four bytes, or by a one and a GUID of sixteen. That
// is in front of the data, or in a header.
#pragma once

#include "pessoa/record.hpp"
#include "schema/id_headers.hpp"

namespace pessoa::registry {

// A view of a record's key or value. A null one has no bytes.
struct record_part {
  std::string_view bytes;
  std::string_view topic = {}; // empty: it is not stored
  int32_t partition = 0;
  int64_t offset = 0;
  bool is_key = false;
  std::optional<std::string_view> id_header = {};

  static record_part of(const client::received& record, bool is_key);
  [[nodiscard]] std::string_view header_name() const { return id_header_name(is_key); }
};

// A schema as a record names it. An id has a meaning only in one store, so the record's topic belongs to it.
struct schema_name {
  int32_t id = 0; // 0: it has a GUID
  bool is_key = false;
  std::string guid = {}, topic = {};

  // The id or the GUID.
  [[nodiscard]] std::string text() const { return id != 0 ? std::to_string(id) : guid; }
  friend auto operator<=>(const schema_name&, const schema_name&) = default;
};

// Sets `name`, and returns what follows it in the header, or without one in the bytes. None if they name no schema.
std::optional<std::string_view> read_schema_name(const record_part& part, schema_name& name);

// None unless the bytes begin with an id. No schema has the id 0, with which small big-endian numbers begin.
std::optional<int32_t> framed_id(std::string_view bytes);

} // namespace pessoa::registry
