// Turns records into the rows of a target table, and groups them into statements. No I/O.
#pragma once

#include "services/connect/connectors/postgres/row_layout.hpp"
#include "services/connect/connectors/postgres/table_description.hpp"
#include "services/connect/connectors/postgres/target_table.hpp"
#include "services/connect/connectors/schema_conversion.hpp"

#include <deque>
#include <span>

namespace pessoa::connect {

// The known shape of a topic's records.
struct record_knowledge {
  // -- at most one of these two has a value ---
  std::optional<table_description> source; // with local types
  std::optional<row_layout> layout;
  // The layout is that of the topic's owner, so only replaced records have other fields or another key.
  bool is_owned = false;
  bool is_table = false; // its keys identify rows

  // Old records may have it, and no row may.
  [[nodiscard]] bool is_dropped(const std::string& column) const {
    return source ? source->former_columns.contains(column) : is_owned && layout->find(column) == nullptr;
  }
};

// The sink's settings.
struct row_rules {
  record_parts decoded;
  bool refuses_rounding = true;
  bool updates_partially = false;
  bool is_reshaped_by_select = false;
};

// Neighbouring records that one statement stores.
struct row_group {
  bool deletes = false;
  std::vector<size_t> fields;   // columns
  std::vector<size_t> null_key; // columns of the table's key that are NULL
  std::vector<size_t> records = {};
  // The JSON of each field of each row; empty for NULL. It borrows from the records and the parser.
  std::vector<std::string_view> cells = {};
  std::set<size_t> doubtful = {}; // fields with a value that may be rounded
};

class row_parser {
public:
  // All outlive it.
  row_parser(const target_table& table, const record_knowledge& known, const row_rules& rules);

  // A group ends where the operation, the fields or the places of NULL in the key change, or a key repeats.
  // With `merges_versions`, a row whose key repeats takes the place of its earlier version in the group instead.
  // Error: blocked, if the records' keys are not the table's.
  result<std::vector<row_group>> group(const std::vector<client::received>& records,
                                       std::span<const size_t> chosen, rejections& refused,
                                       bool merges_versions = false);
  // Whether any record has had the column, if only as null.
  [[nodiscard]] bool was_given(size_t field) const { return was_given_[field]; }
  // Two spellings of a key are two keys of the topic, and the old one's tombstone can follow the new one's row.
  [[nodiscard]] bool minds_spelling(size_t field) const;

private:
  using cells = std::vector<std::string_view>; // by column; empty: the object lacks it

  std::string_view keep(std::string text) { return texts_.emplace_back(std::move(text)); }
  result<std::string_view> key_object(const client::received& record);
  result<void> read_value(const client::received& record);
  result<void> read_key(const client::received& record);
  result<void> convert_bytes(cells& row, bool is_decoded);
  result<void> merge_key(const client::received& record);
  [[nodiscard]] error other_key(const client::received& record, const std::string& difference) const;
  result<void> identify();
  result<void> parse(const client::received& record);
  void put_row(const client::received& record, size_t row, row_group& into);
  [[nodiscard]] bool has_same_key(const row_group& group, size_t row) const;

  const target_table& table_;
  const record_knowledge& known_;
  const row_rules& rules_;
  std::vector<bool> is_always_written_, was_given_; // by column
  bool needs_keys_ = false;                         // also those of records with a value
  std::deque<std::string> texts_;
  // -- the record at hand ---
  cells values_, key_;
  std::string further_member_; // of its key, beyond the table's
  bool has_described_key_ = false;
  std::vector<size_t> fields_, null_key_;
};

} // namespace pessoa::connect
