// The topic that `topic copy` writes to: its partitions, settings and description.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/partitioners.hpp"
#include "services/program/console.hpp"

namespace pessoa::cli {

struct copy_request {
  std::string from, to;
  std::optional<int64_t> partitions;
  std::optional<key_partitioner> partitioner;
  std::optional<bool> keeps_doubtful_rows;
  std::map<std::string, std::string> config; // instead of the source's; an empty value stands for the default
};

// Creates it, unless it exists. Error: invalid_partitions (it has another number than the request names).
client::result<client::topic_description> open_copy_target(program::console& term,
                                                           const client::cluster& cluster,
                                                           const copy_request& request,
                                                           const client::topic_description& source);

enum class copy_stage : uint8_t { before_records, after_records };
// Gives it the source's settings and description where it has none of its own. Settings that would replace or refuse the
// records' times wait until the records are there.
client::result<client::topic_info> copy_settings(const client::cluster& cluster, const copy_request& request,
                                                 const client::topic_description& source,
                                                 const client::topic_description& target, copy_stage stage);

} // namespace pessoa::cli
