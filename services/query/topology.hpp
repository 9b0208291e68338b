// The stream application of a continuous query that takes nothing back: one that begins with a stream. It also runs the
// queries over tables that store no rows (tools/cli/sql/continuous.cpp).
//
// The work on one record is done while it is decoded, where a failure makes it a bad record: conversions, WHERE, joins
// with tables, and the select list or the inputs of aggregates. Groups and joins of streams always repartition.
#pragma once

#include "services/query/query_topology.hpp"
#include "services/sql/execution/group.hpp"

namespace pessoa::query {

class sql_topology final : public query_topology {
public:
  sql_topology(const sql::plan& of, const std::string& application, const std::string& target,
               std::chrono::milliseconds grace, followed_tables* tables, stream_schemas& schemas);

  // On its way to a repartition or to the target. No value is a tombstone.
  struct item {
    std::optional<std::string> key, value;
  };
  // A row of one side of a join of streams.
  struct side_row {
    std::string join_key; // not stored
    std::optional<std::string> record_key;
    sql::source_row row;
  };
  struct stored_group {
    sql::group totals;
    bool is_visible = false;  // it satisfies HAVING
    bool was_visible = false; // before its last record; not stored
  };
  // The outcome of one input record.
  template <class Item>
  struct decoded {
    int64_t time = 0;
    std::vector<Item> items = {};
    bool is_unmatched = false;
  };

private:
  using items = streams::stream<streams::unkeyed, item>;

  items read_first_source();
  bool awaits_row(const client::received& record);
  decoded<item> decode_or_refuse_row(const client::received& record);
  decoded<item> decode_first_source(const client::received& record);
  items join_streams();
  decoded<side_row> decode_side(size_t source, const client::received& record);
  [[nodiscard]] int64_t time_of_dropped(const sql::expression& time, size_t source,
                                        const client::received& record) const;
  [[nodiscard]] item pack(sql::values made) const;
  items aggregate(const items& inputs);
  void add_to(stored_group& state, const item& input);
  [[nodiscard]] std::vector<item> result_of(const stored_group& state, sql::window_bounds window) const;

  std::chrono::milliseconds grace_;
  sql::row_reader trial_reader_; // for records at the gate, which the first source's warnings must not count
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
