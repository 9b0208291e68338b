// The rows in Debezium's change events. docs/reference/debezium.md
//
// Kafka Connect's JSON converter puts each key and value into {"schema":...,"payload":...}, unless it is told not to. Only that
// schema tells that a string is a decimal or an integer a date, so such values are rewritten in their usual JSON form.
#pragma once

#include "services/types/description.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::types {

// The row's columns and key, as the schemas in a change event give them. It has no columns if there are none. Numbers have wide
// limits, and further columns are allowed, so that it outlasts the usual changes of a table.
record_description describe_change_event(std::string_view key, std::string_view value);

// For one thread. A result is valid until that part is read again, and as long as its input. Errors: invalid_record.
class envelope_reader {
public:
  envelope_reader();
  envelope_reader(envelope_reader&&) noexcept;
  envelope_reader& operator=(envelope_reader&&) noexcept;
  ~envelope_reader();

  // The row after the change. None: it was deleted. All events that it gets must be of one topic.
  result<std::optional<std::string_view>> row_of(std::optional<std::string_view> key, std::string_view value);
  // The key without its schema. Other bytes stay as they are.
  result<std::string_view> key_of(std::string_view key);

private:
  result<void> check_key_schema(std::string_view key);

  class part;
  std::optional<std::string> key_schema_; // of the first key
  std::unique_ptr<part> key_, value_;
};

} // namespace pessoa::types
