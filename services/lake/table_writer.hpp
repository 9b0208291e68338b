// Stages the records of one topic as files of its table, and commits them.
#pragma once

#include "services/connect/runtime/staged_sink.hpp"
#include "services/lake/data_writer.hpp"
#include "services/lake/key_changes.hpp"
#include "services/lake/schema_evolution.hpp"
#include "services/lake/table_upkeep.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

namespace pessoa::lake {

// After any error, the object must be dropped.
class table_writer {
public:
  // The topic's types as they are now.
  using type_finder = std::function<result<topic_types>()>;

  // `events` outlives it. Requires: the table is open.
  static result<std::unique_ptr<table_writer>> open(std::unique_ptr<table> of, table_options options,
                                                    type_finder find_types, connect::sink_events& events);

  [[nodiscard]] const table& target() const { return *table_; }
  [[nodiscard]] bool is_keyed() const { return is_keyed_; }
  [[nodiscard]] bool has_rows() { return !content_.files().empty() || !open_.empty(); }
  [[nodiscard]] std::string location() const { return table_->store().location(); }
  // With what is staged.
  [[nodiscard]] const table_offsets& offsets() const { return offsets_; }

  void set_erasure_bound(std::chrono::milliseconds bound) { upkeep_.set_erasure_bound(bound); }
  connect::notes take_warnings() { return table_->take_warnings(); }

  // Stages the records from offset `from` on, up to the first bad one. Requires: each record is storable.
  result<connect::rejections> stage(const connect::sink_batch& batch, const connect::record_writers& writers,
                                    int64_t from);
  // Commits what is staged, if anything is, and then does the upkeep.
  result<void> commit();

  [[nodiscard]] size_t buffered_bytes() const;
  // Frees most of those.
  result<void> spill();

private:
  struct open_file {
    std::unique_ptr<data_writer> writer;
    uint32_t number = 0; // for `changes_`
    uint64_t used_at = 0;
  };
  using open_files = std::map<std::optional<int32_t>, open_file>;

  table_writer(std::unique_ptr<table> of, row_layout layout, table_options options, type_finder find_types,
               connect::sink_events& events);

  result<void> follow_table();
  // -- columns ---
  result<void> adapt_columns(std::span<const parsed_record> records,
                             std::vector<const json_value*> objects = {});
  result<void> set_columns(schema_draft draft, const field_defaults& defaults);
  result<void> choose_partitioning();
  // -- rows ---
  std::string fill_row(const client::received& record, const types::record_description* writer);
  result<void> add_row(const client::received& record);
  result<void> flush(data_writer& writer);
  result<void> close_file(open_files::iterator file);
  result<void> seal();
  result<void> settle_misfits();

  std::unique_ptr<table> table_;
  table_options options_;
  type_finder find_types_;
  connect::sink_events& events_;
  std::string topic_;
  bool is_keyed_;
  row_layout layout_;
  int32_t last_column_id_;
  std::optional<partitioning> spec_;       // none until the first row in this layout
  std::optional<size_t> partition_source_; // a column
  table_offsets offsets_;
  key_changes changes_;
  table_content content_;
  table_upkeep upkeep_;
  record_resolver resolver_;
  open_files open_;
  // -- the record at hand ---
  parsed_record parsed_;
  row row_;
  row_layout::outcome outcome_ = row_layout::outcome::complete;
  uint64_t row_count_ = 0;
  bool may_have_misfits_ = false; // among the staged rows, although it may not keep them
};

} // namespace pessoa::lake
