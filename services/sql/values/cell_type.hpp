// Reads the cells of a described column by its type, for comparisons, keys and sorting.
//
// A cell keeps the spelling of its record, so that a selected column is copied exactly. Only its keys depend on the type.
// A cell of another type, a misfit, gets the keys that a field without a description has. docs/reference/sql.md
#pragma once

#include "services/sql/values/value.hpp"
#include "services/types/description.hpp"

#include <unordered_map>

namespace pessoa::sql {

// The kinds of one family compare with each other.
enum class type_family : uint8_t {
  none,
  boolean,
  number,
  text,
  bytes,
  uuid,
  calendar,
  clock,
  interval,
  enumeration
};
type_family family_of(const types::data_type& type);
// Whether empty text is one of its values.
bool holds_text(const types::data_type& type);

// Whether the cell is spelt as a value of the type. Lengths, ranges and the parts of objects do not count. Requires: not NULL.
bool fits(const value& cell, const types::data_type& type);

class cell_type {
public:
  // `is_instant`: times without a zone meet some with one, so `zone` applies to them. Requires: the type has a family.
  cell_type(std::shared_ptr<const types::data_type> type, types::time_zone zone, bool is_instant = false);

  // The value in a form for compare(). None for a misfit. It also takes the SQL values of the family.
  [[nodiscard]] std::optional<value> read(const value& cell) const;
  // The same for a string constant, which has the further spellings that PostgreSQL reads.
  [[nodiscard]] std::optional<value> read_constant(const std::string& text) const;
  // Such a constant as a cell of a date or a timestamp is spelt. None if it is no time.
  [[nodiscard]] std::optional<std::string> spell_time_constant(const std::string& text) const;

  // None for a misfit. Requires: the type is bytes.
  [[nodiscard]] std::optional<std::string> read_raw_bytes(const value& cell) const;

  [[nodiscard]] value sort_key(const value& cell) const;
  // The cell with its normal spelling, for append_group_key() and append_join_key().
  [[nodiscard]] value as_key(value cell) const;
  // False for a time with digits beyond microseconds, which read() cuts off, and which is a key by its text.
  [[nodiscard]] bool is_read_exactly(const value& cell) const;

  [[nodiscard]] const types::data_type& type() const { return *type_; }

private:
  [[nodiscard]] std::optional<value> read_time(std::string_view text) const;
  [[nodiscard]] std::optional<value> read_time_constant(const std::string& text) const;
  [[nodiscard]] std::string spell(const value& key) const;

  std::shared_ptr<const types::data_type> type_;
  type_family family_;
  types::time_zone zone_;
  bool is_instant_;
  std::shared_ptr<const std::unordered_map<std::string_view, int64_t>> positions_; // of an enum's labels
};

} // namespace pessoa::sql
