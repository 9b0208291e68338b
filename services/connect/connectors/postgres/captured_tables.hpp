// The tables of a PostgreSQL source as it has captured them, and what their topics still need. No I/O.
#pragma once

#include "services/connect/connectors/postgres/capture_rules.hpp"
#include "services/connect/connectors/postgres/row_encoder.hpp"

namespace pessoa::connect {

enum class truncate_policy : uint8_t { block, skip, snapshot };

struct captured_table : table_state {
  std::string given, topic;
  table_description description;
  bool has_raw_text = false;
  schema_forms forms;
  uint64_t need_version = 0; // a snapshot that began at another one does not meet the need
  bool is_unsaved = true;
  std::string connector = {}, money_format = {}; // for the headers of its records
  std::string spelled_key = {};                  // see table_facts
  // -- for the description of its topic ---
  std::vector<column_facts> columns = {};
  std::map<std::string, std::set<std::string, std::less<>>> enum_labels = {}; // by column
  bool is_undescribed = true;
  std::set<std::pair<std::string, std::string>> unknown_labels =
      {};                             // columns with a label that is none of these
  pgoutput::lsn unknown_label_at = 0; // the last commit with one

  [[nodiscard]] std::string quoted_name() const {
    return quote_identifier(description.schema) + '.' + quote_identifier(description.name);
  }
  // Without tables that inherit from it, but with its partitions.
  [[nodiscard]] std::string own_rows() const { return (shape.is_partitioned ? "" : "ONLY ") + quoted_name(); }

  void add_need(const snapshot_need& more);
  void set_need(snapshot_need left);
  [[nodiscard]] bool lacks_label(const std::string& column, std::string_view label) const;
  // Records have a column of this name.
  void note_column(const std::string& name);
};

// The remedy for rows that were truncated, detached or dropped.
std::string truncate_remedy(const std::string& connector, const captured_table& table);

class captured_tables {
public:
  // `has_history`: the slot has been created, so the stored tables count.
  static result<captured_tables> load(std::string connector, const catalogue& seen,
                                      const positions& committed, bool has_history);

  // Notes what has changed, except where that is a problem: a changed key, for which no snapshot was requested.
  std::vector<error> update(const catalogue& seen);
  // Adds the positions that have changed.
  void save(position_changes& into, bool with_descriptions);
  // Those of tables for which an older release has stored nothing: what they are like before any remedy.
  [[nodiscard]] const position_changes& adopted() const { return adopted_; }

  [[nodiscard]] capture_history history() const;
  [[nodiscard]] bool all_requested() const;
  // Under truncate = "block", for a table that was found to lack keys of its topic.
  [[nodiscard]] std::vector<error> removed_rows() const;
  // For a table whose updates have lacked values, and would again after a snapshot.
  [[nodiscard]] std::vector<error> lacking_values(const capture_findings& found) const;

  std::vector<captured_table>& all() { return tables_; }

private:
  result<void> load_table(const table_facts& facts, const positions& committed);
  void take_requests(const positions& committed);

  std::string connector_;
  bool has_history_ = false;
  std::vector<captured_table> tables_;
  std::set<std::string> followed_topics_;
  positions saved_;
  position_changes unsaved_, adopted_;
};

} // namespace pessoa::connect
