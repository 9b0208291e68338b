// pessoa consume --where: one condition for the records of all topics.
#pragma once

#include "services/program/console.hpp"
#include "services/query/record_condition.hpp"

namespace pessoa::cli {

class consume_filter {
public:
  consume_filter(program::console& term, client::cluster cluster, std::string condition,
                 const schemas::decoding_setup& decoding);

  client::result<void> add_topic(const std::string& name);
  // Requires: its topic is added. Errors: invalid_record, and those of a registry.
  client::result<bool> passes(const client::received& record);
  // After the last record. Error: invalid_argument, for a member that no record of any topic has had.
  [[nodiscard]] client::result<void> check_names() const;
  // For a run without an end, the same as a warning, once, when it first waits for more records.
  void warn_of_names();

private:
  program::console& term_;
  client::cluster cluster_;
  std::string text_;
  schemas::decoding_setup setup_;
  schemas::record_decoding decoding_;
  std::map<std::string, query::record_condition, std::less<>> conditions_; // by topic
  std::set<std::string, std::less<>> read_topics_;
  bool has_warned_ = false;
};

} // namespace pessoa::cli
