// Options and steps shared by consuming alone and as a member of a group.
#pragma once

#include "pessoa/consumer.hpp"
#include "services/formats/offset_expression.hpp"
#include "services/program/connection.hpp"
#include "services/reports/partition_choice.hpp"
#include "services/schemas/record_schemas.hpp"
#include "tools/cli/records/consume_printer.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::cli {

struct consume_options {
  program::connection_options connection;
  std::vector<std::string> topics; // no name twice; some may be patterns
  std::optional<std::string> where;
  formats::reading_range range;
  std::vector<int64_t> partitions;
  std::optional<int64_t> count;
  bool stop_at_end = false;
  bool latest = false;
  bool has_start = false; // the user has said where to begin
  bool uncommitted = false;
  std::optional<std::string> group;
  std::optional<std::string> rack;
  print_options output;
  schemas::schema_flags schemas;
};

struct opened_topics {
  client::cluster cluster;
  std::vector<client::topic_info> topics;
};
client::result<opened_topics> open_topics(const client::settings& settings,
                                          const std::vector<std::string>& names);

// Sets what --uncommitted and --rack ask for.
void set_reading_options(client::settings& settings, const consume_options& o);
void warn_of_unknown_rack(program::console& term, const client::cluster& cluster, const consume_options& o);

// -p,--partition, which may be repeated.
void add_partitions(program::command app, std::vector<int64_t>& target);

int consume_alone(program::console& term, const consume_options& o);
int consume_in_group(program::console& term, const consume_options& o);

} // namespace pessoa::cli
