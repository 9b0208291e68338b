// Turns the records of one source into rows, and notices members that no record has.
#pragma once

#include "pessoa/record.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/execution/empty_cells.hpp"
#include "services/sql/execution/field_checks.hpp"
#include "services/sql/execution/member_defaults.hpp"
#include "services/sql/execution/member_spellings.hpp"
#include "services/sql/execution/order_watch.hpp"
#include "services/sql/execution/part_values.hpp"
#include "services/sql/execution/version_watch.hpp"
#include "services/sql/planner/plan.hpp"
#include "services/types/envelope.hpp"

namespace pessoa::sql {

struct record_origin {
  int32_t partition = 0;
  int64_t offset = 0;
};
// "topic orders, partition 3, offset 17"
std::string describe(const std::string& topic, record_origin of);

struct source_row {
  values columns;
  record_origin origin;
};

// The text of a key or a value, valid until that part is decoded again. Throws data_error or query_failure.
using part_decoder = std::function<std::string_view(bool is_key, std::string_view bytes)>;

// A member that no record has had so far. For a connector or a condition, a record or a closed description must have a similar name.
struct misspelling {
  size_t slot;
  std::string written, found; // without a qualifier; the latter is empty if no name is similar
  bool is_dropped = false;    // only some records have it, and the description does not
  bool is_described = false;  // the similar name is from the topic's description
  std::string others = {};    // for a message: the names that there are
};

class row_reader {
public:
  // `of` outlives it. `decode`, if there is one, gets only the parts that the query uses.
  // With `find_content` or `is_sample`, its records settle the types, and check_forms() follows them.
  row_reader(const plan& of, size_t source, part_decoder decode = {}, content_finder find_content = {},
             bool is_sample = false);

  // False if the row fails the source's filter, or its envelope deletes it. Throws data_error. Requires: the record has a value.
  bool read(const client::received& record, source_row& out);
  // Only the columns, as the record and the defaults have them. False if its envelope deletes the row. Throws and requires the same.
  bool read_unchanged(const client::received& record, source_row& out) {
    return read_columns(record, out, true);
  }
  // After that: see part_values.
  void for_each_further_row(const std::function<void(values&)>& visit) { parts_.for_each_further_row(visit); }
  // The members that others may find in the records' values beforehand. Null if they cannot.
  [[nodiscard]] const json_paths::node* paths_for_others() const {
    return decode_ || envelope_ || defaults_.completes_text() ? nullptr : in_value_.settled();
  }
  // Their findings, or none, for the next record that is read.
  void take_members(std::optional<std::span<found_member>> members) { given_ = members; }
  // The columns of that row, without those of other sources.
  [[nodiscard]] row alone(const source_row& of) const;

  // Whether it feeds a continuous aggregate over changes(), which warns of updated and deleted rows. It must then be shown
  // each record, also a tombstone.
  [[nodiscard]] bool watches_versions() const { return versions_.has_value(); }
  void watch_version(const client::received& record);

  void note_deleted_row(std::string_view key) { order_.remove(key); }
  [[nodiscard]] const order_watch& order() const { return order_; }

  // Where no sample has checked the names: one for each member that the first 1,000 records lack. With `at_end` fewer records
  // suffice. They are given once.
  std::vector<std::string> take_warnings(bool at_end);
  [[nodiscard]] bool has_found(size_t slot) const { return found_[slot]; }
  // USING may mean the member of a source that has no rows to show it.
  [[nodiscard]] bool may_have(size_t slot) const {
    return found_[slot] || (records_ == 0 && source_.fields[slot].use.is_in_using);
  }
  // Without those that the statement tests for NULL, or names in both spellings. `with_unknown`: also those without a similar
  // name, which a plan with a tree or samples always gets.
  [[nodiscard]] std::vector<misspelling> misspellings(bool with_unknown = false) const;
  // Throws query_failure.
  void check_forms() const { checks_.finish(); }

private:
  // False, with all columns NULL, if an envelope deletes the row.
  bool read_columns(const client::received& record, source_row& out, bool wants_all_parts);
  void note_similar_names(field::origin part, std::string_view text);
  void note_json_text(size_t slot, const value& cell);
  [[nodiscard]] bool is_absence_expected(size_t slot) const;
  // Neither a record nor the description has it, although one of them could.
  [[nodiscard]] bool is_unknown(size_t slot) const;
  [[nodiscard]] named_values first_members() const;
  [[nodiscard]] std::string list_other_names(size_t slot) const;
  // Only some records have it, and the description does not: it may have been renamed.
  [[nodiscard]] bool is_former_column(size_t slot) const;
  void check_hidden_members() const;

  const source_plan& source_;
  size_t index_;
  remedy_wording wording_;
  part_decoder decode_;
  std::optional<types::envelope_reader> envelope_;
  bool uses_key_ = false, uses_value_ = false;
  json_paths in_value_, in_key_;
  std::optional<std::span<found_member>> given_;
  std::vector<size_t> metadata_slots_;
  std::vector<size_t> json_slots_; // of the members before an arrow
  std::vector<bool> found_, found_in_sample_;
  std::vector<size_t> undescribed_slots_;
  std::vector<bool> was_absent_; // by slot, for those
  size_t records_ = 0;
  std::string first_value_; // for the names that it has
  bool has_warned_ = false;
  bool looks_ahead_; // another reader tells what all values of a member are
  bool refuses_repeats_, refuses_unknown_names_;
  empty_cells empty_cells_;
  member_spellings spellings_;
  field_checks checks_;
  order_watch order_;
  member_defaults defaults_{source_};
  part_values parts_{source_};
  std::vector<std::string> similar_; // by slot; empty: none
  std::optional<version_watch> versions_;
  std::optional<std::string> version_warning_;
};

// Throws data_error if the time is NULL.
int64_t event_time(const expression& time, const row& in);
// None if a key is NULL, which matches nothing.
std::optional<std::string> join_key(const expressions& keys, const row& in);

} // namespace pessoa::sql
