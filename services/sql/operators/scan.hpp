// Turns the records of one source into rows.
//
//   of a stream: out = the sum of its records that pass the filter
//   of a table:  out = the sum over all keys of the latest record, if that has a value and passes the filter
//
// A table's record is bad only while it is the latest of its key, so that results do not depend on compaction.
#pragma once

#include "client/core/key_table.hpp"
#include "services/sql/operators/key_index.hpp"
#include "services/sql/operators/row_operator.hpp"

namespace pessoa::sql {

class scan_operator final : public row_operator {
public:
  // `ended` has the watches of the sources that a query that ends has read; they judge their orders together.
  scan_operator(const operator_plan& node, const scan_plan& of, run_state& state,
                std::vector<const order_watch*>& ended);

  // Throws query_failure, also for a key in two partitions.
  void add(const client::received& record);
  [[nodiscard]] bool wants_records() const { return out_->wants_rows(); }
  void step() override;

  [[nodiscard]] row_reader& reader() { return reader_; }
  // Of a stream.
  [[nodiscard]] uint64_t skipped_tombstones() const { return tombstones_; }

private:
  struct version {
    enum class state : uint8_t { absent, live, bad };
    std::string bytes = {}; // its columns, or why it is bad
    record_origin origin = {};
    state is = state::absent;
  };
  struct table_row {
    version latest;
    client::key_places places;

    void encode(std::string& out) const;
    static table_row decode(std::string_view in);
  };

  void add_to_stream(const client::received& record);
  void add_to_table(const client::received& record);
  void add_to_view(const client::received& record);
  std::optional<version> replace(table_row& stored, const client::received& record);
  version read_version(const client::received& record);
  void emit(const version& of, int64_t weight);
  void fail(record_origin origin, std::string reason, int64_t weight) const;
  void emit_table();

  const scan_plan& plan_;
  const source_plan& source_;
  row_reader reader_;
  std::vector<const order_watch*>& ended_;
  memory_budget::account& memory_;
  keyed_values<table_row> rows_;                  // of a query that ends
  state_table live_rows_{state_.tables, memory_}; // of a view
  state_table absent_{state_.tables, memory_};    // keys that a view has left without a row in this step
  std::vector<size_t> columns_;                   // of the plan's slots
  source_row scratch_;
  std::string buffer_;
  uint64_t tombstones_ = 0;
};

} // namespace pessoa::sql
