// The stream application of a continuous query that takes nothing back: one that begins with a stream, or a plain copy of a table.
//
// The work on one record is done while it is decoded, where a failure makes it a bad record: conversions, WHERE, joins
// with tables, and the select list or the inputs of aggregates. Groups and joins of streams always repartition.
#pragma once

#include "pessoa/streams/topology.hpp"
#include "services/query/followed_tables.hpp"
#include "services/query/state_names.hpp"
#include "services/query/stream_schemas.hpp"
#include "services/reports/earlier_rows.hpp"
#include "services/sql/execution/group.hpp"
#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/operators/dataflow.hpp"
#include "services/streams/core/failure.hpp"

namespace pessoa::query {

struct topology_options {
  std::chrono::milliseconds grace{0};
  bool emits_updates = false; // of windows that are open
  // Null unless the query joins some.
  followed_tables* tables = nullptr;
  // Null unless the query groups records, and so must not count a row twice.
  reports::earlier_rows* earlier_rows = nullptr;
};

class sql_topology {
public:
  // `of`, `schemas` and the objects of the options outlive this.
  sql_topology(const sql::plan& of, const std::string& application, const std::string& target,
               const topology_options& options, stream_schemas& schemas);
  sql_topology(const sql_topology&) = delete;
  sql_topology& operator=(const sql_topology&) = delete;

  // It calls this object, so one thread runs it and takes the warnings.
  [[nodiscard]] const streams::topology& application() const { return app_; }
  // Workers of one application must have the same statement, apart from its spaces.
  void record_statement(std::string_view text);
  // The worker of an INSERT publishes the description of the results, records the columns, and ends when one of the
  // `sources` gets another description.
  void tag_descriptions(const std::vector<client::topic_info>& sources, const std::string& target,
                        const std::set<std::string>& read_columns);
  // An input that awaits its sample is held back, and its first record calls this.
  void on_first_record(std::function<void()> call) { on_first_record_ = std::move(call); }
  // Lets the worker delete the topics of that name.
  void forget(const std::string& name) { app_.forget(name); }
  std::vector<std::string> take_warnings(bool at_end);

  // On its way to a repartition or to the target. No value is a tombstone.
  struct item {
    std::optional<std::string> key, value;
  };
  // A row of one side of a join of streams.
  struct side_row {
    std::string join_key; // not stored
    std::optional<std::string> record_key;
    sql::source_row row;

    static side_row decode(std::string_view bytes);
  };
  struct stored_group {
    sql::group totals;
    bool is_visible = false;  // it satisfies HAVING
    bool was_visible = false; // before its last record; not stored

    // docs/internals/formats/streams.md has the bytes of both.
    [[nodiscard]] std::string encode() const;
    static stored_group decode(std::string_view bytes);
  };
  // The outcome of one input record.
  template <class Item>
  struct decoded {
    int64_t time = 0;
    std::vector<Item> items = {};
    bool is_unmatched = false;
    std::string drop_reason = {};
  };

  // Its record, or its tombstone if it was visible. Throws streams::task_failure.
  [[nodiscard]] std::vector<item> result_of(const stored_group& state, sql::window_bounds window) const;

private:
  using items = streams::stream<streams::unkeyed, item>;

  template <class Work>
  static auto stopping_worker(Work work) {
    try {
      return work();
    } catch (const sql::query_failure& failure) {
      throw streams::task_failure{failure.why};
    }
  }
  // Both throw sql::data_error.
  static void check_group_key(const std::string& key);
  [[nodiscard]] std::string value_of(sql::values result) const;
  [[nodiscard]] std::optional<std::string> key_of(const sql::value& given) const;
  [[nodiscard]] std::optional<std::string>
  key_of(const sql::group& of, const std::optional<sql::values>& result, sql::window_bounds window) const;

  // -- rows that a snapshot has sent again ---
  [[nodiscard]] bool checks_repeats(size_t source) const;
  reports::earlier_rows::use_finder use_finder_of(size_t source);
  bool is_counted_already(size_t source, const client::received& record);

  // Holds a record of an input back until the joined tables and its schemas are there.
  [[nodiscard]] std::function<bool(const client::received&)> gate_of(size_t source);
  [[nodiscard]] std::unique_lock<std::mutex> lock_tables() const {
    return tables_ != nullptr ? tables_->lock() : std::unique_lock<std::mutex>{};
  }
  [[nodiscard]] std::string with_key_decoding(const std::string& definition) const;
  void tag_totals();

  // Each takes the first of the sources that read one topic.
  items read_input(size_t source);
  bool awaits_row(const client::received& record);
  decoded<item> decode_or_refuse_row(size_t source, const client::received& record);
  decoded<item> decode_input(size_t source, const client::received& record);
  std::optional<size_t> map_record(size_t source, const client::received& record,
                                   const sql::row_mapper::item_sink& add);
  int64_t time_of_dropped(size_t source, const client::received& record);
  void open_tree();
  items join_streams();
  decoded<side_row> decode_side(size_t source, const client::received& record);
  [[nodiscard]] int64_t time_of_dropped(const sql::expression& time, size_t source,
                                        const client::received& record) const;
  [[nodiscard]] item pack(sql::values made) const;
  items aggregate(const items& inputs);
  items combine_inputs(const items& inputs);
  void add_to(stored_group& state, const item& input);

  const sql::plan& plan_;
  followed_tables* tables_;
  stream_schemas& schemas_;
  std::vector<sql::row_reader> readers_; // of the first sources, which are the application's inputs
  sql::row_mapper mapper_;
  sql::source_row row_; // the last that was read
  std::function<void()> on_first_record_;
  streams::topology app_;
  std::chrono::milliseconds grace_;
  bool emits_updates_;
  reports::earlier_rows* earlier_rows_;
  // -- with a tree ---
  sql::memory_budget memory_{SIZE_MAX, ""}; // its operators store nothing
  std::optional<sql::dataflow> operators_;
  const sql::row_mapper::item_sink* add_ = nullptr; // for the record in hand
  std::optional<size_t> unmatched_source_;
  sql::values group_input_;
};

} // namespace pessoa::query

// read() needs a codec, although each source has a decoder of its own.
template <class Item>
struct pessoa::streams::codec<pessoa::query::sql_topology::decoded<Item>> {
  static pessoa::query::sql_topology::decoded<Item> decode(std::string_view) {
    throw std::logic_error{"a source lacks its decoder"};
  }
};
