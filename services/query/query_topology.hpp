// The stream application of a continuous query: the part that all kinds of queries share.
#pragma once

#include "pessoa/streams/topology.hpp"
#include "services/query/followed_tables.hpp"
#include "services/query/state_names.hpp"
#include "services/query/stream_schemas.hpp"
#include "services/sql/execution/row_mapper.hpp"
#include "services/streams/core/failure.hpp"

namespace pessoa::query {

// The rules that a recorded statement names behind its checksum. None if they are those of a later release.
std::optional<sql::rule_set> recorded_rules(std::string_view recorded);

// It ignores spaces. The recorded one goes on with a semicolon if it has a suffix.
std::string statement_checksum(std::string_view text);

class query_topology {
public:
  query_topology(const query_topology&) = delete;
  query_topology& operator=(const query_topology&) = delete;
  virtual ~query_topology() = default;

  // It calls this object, so one thread runs it and takes the warnings.
  [[nodiscard]] const streams::topology& application() const { return app_; }
  // Workers of one application must have the same statement, apart from its spaces.
  void record_statement(std::string_view text, sql::rule_set rules);
  // The worker of an INSERT publishes the description of the results, records the columns, and ends when one of the
  // `sources` gets another description.
  void tag_descriptions(const std::vector<client::topic_info>& sources, const std::string& target,
                        const std::set<std::string>& read_columns);
  std::vector<std::string> take_warnings(bool at_end);
  // Something that its user should know, and that is no fault.
  virtual std::optional<std::string> take_notice() { return std::nullopt; }

protected:
  // `tables` is null unless the query joins some; it, `of` and `schemas` outlive this.
  query_topology(const sql::plan& of, const std::string& application, followed_tables* tables,
                 stream_schemas& schemas);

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
  void check_one_result(size_t results_of_row) const;

  // Holds a record of an input back until the joined tables and its schemas are there.
  [[nodiscard]] std::function<bool(const client::received&)> gate_of(size_t source);
  [[nodiscard]] std::unique_lock<std::mutex> lock_tables() const {
    return tables_ != nullptr ? tables_->lock() : std::unique_lock<std::mutex>{};
  }
  // Throws sql::data_error.
  [[nodiscard]] std::string value_of(sql::values result) const;
  [[nodiscard]] std::string with_key_decoding(const std::string& definition) const;
  void tag_totals();

  const sql::plan& plan_;
  followed_tables* tables_;
  stream_schemas& schemas_;
  std::vector<sql::row_reader> readers_; // of the sources that are inputs of the application
  sql::row_mapper mapper_;
  sql::rule_set rules_ = sql::rule_set::current;
  sql::source_row row_; // the last that was read
  streams::topology app_;
};

} // namespace pessoa::query
