// A captured table as the catalogue has it, and the snapshot that a change of it needs. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::connect {

struct table_shape {
  struct column {
    int32_t number = 0;
    std::string name;
    uint32_t type = 0;
    int32_t modifier = -1;
    bool is_generated = false;
    bool fills_rows = false; // it was added with a default, which older rows show without having been written
    friend bool operator==(const column&, const column&) = default;
  };
  // The table, or a partition at any level.
  struct part {
    uint32_t id = 0;
    uint32_t file = 0; // 0: it has no rows of its own
    // The transactions that attached it and its ancestors. A table that was created as a partition adds none.
    std::vector<uint32_t> attached_by;
    friend bool operator==(const part&, const part&) = default;
  };

  uint32_t id = 0;
  bool is_partitioned = false;
  std::vector<column> columns;
  int32_t last_column = 0;     // dropped ones count
  std::string column_versions; // changes with every statement that alters a column
  std::vector<std::string> key;
  uint32_t key_constraint = 0;
  std::vector<part> parts;                     // by id
  std::map<std::string, std::string> spelling; // labels of enums and fields of composite types, by their ids
  std::string membership; // changes with the publication, and with the table's entry in it
  bool is_listed = false; // the publication names it, so it cannot be made unlogged

  [[nodiscard]] const column* find_column(std::string_view name) const;
  [[nodiscard]] const part* find_part(uint32_t part_id) const;
  // Those that records have.
  [[nodiscard]] std::vector<column> stored_columns() const;
  // Whether a row has the same record key under both.
  [[nodiscard]] bool has_key_of(const table_shape& other) const;

  static std::optional<table_shape> decode(const std::string& text);
  friend bool operator==(const table_shape&, const table_shape&) = default;
};

// The work that makes a topic equal to its table again.
struct snapshot_need {
  std::string cause; // empty: nothing
  bool all_rows = false;
  bool stale_keys = false;   // the topic may have keys that the table has not
  bool removed_rows = false; // the same, by a statement that the setting `truncate` governs
  bool lacks_values = false; // the log has left out large values, and will until the replica identity is FULL
  bool is_requested = false;
  std::set<uint32_t> parts = {}; // whose rows must be sent
  uint64_t missing_keys = 0;     // found by a sweep that only counted
  bool writes_equal_rows = false, lacks_history = false, lacks_changes = false; // see index_step

  explicit operator bool() const { return !cause.empty(); }
  void add(const snapshot_need& more);
};

// A copy may refuse the older records, or lack their values. So each row is written, also if the topic has an equal one.
snapshot_need changed_columns(std::string cause, bool stale_keys = false);

// The same need, where rows may also have changed without a record.
snapshot_need with_missed_changes(snapshot_need need);

snapshot_need compare_shapes(const table_shape& before, const table_shape& now);

// A position of the source.
struct table_state {
  table_shape shape;
  snapshot_need need;
  std::set<std::string> never_null = {}; // columns that have been NOT NULL since the topic's first record
  bool has_lists = true; // false: the topic began with arrays as text, which its readers and copies rely on

  [[nodiscard]] std::string encode() const;
  static std::optional<table_state> decode(const std::string& text);
};

} // namespace pessoa::connect
