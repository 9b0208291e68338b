// Shared by the commands of `pessoa topic`.
#pragma once

#include "schema/partitioners.hpp"
#include "services/program/command.hpp"
#include "services/program/connection.hpp"
#include "services/reports/state_json.hpp"

#include <map>

namespace pessoa::cli {

void add_topic_alter(program::command topic, program::invocation& inv);
void add_topic_columns(program::command topic, program::invocation& inv);
void add_topic_compact(program::command topic, program::invocation& inv);
void add_topic_copy(program::command topic, program::invocation& inv);
void add_topic_create(program::command topic, program::invocation& inv);
void add_topic_truncate(program::command topic, program::invocation& inv);
void add_topic_delete(program::command topic, program::invocation& inv);
void add_topic_describe(program::command topic, program::invocation& inv);
void add_topic_elect(program::command topic, program::invocation& inv);
void add_topic_accept_loss(program::command topic, program::invocation& inv);
void add_topic_list(program::command topic, program::invocation& inv);
void add_topic_move(program::command topic, program::invocation& inv);
void add_topic_owner(program::command topic, program::invocation& inv);
void add_topic_isolation(program::command topic, program::invocation& inv);

// The positional TOPIC, required and checked.
void add_topic_name(program::command app, std::string& target);
// -c KEY=VALUE, checked against the table of settings.
void add_topic_config(program::command app, std::map<std::string, std::string>& target, bool empty_resets);
// --partitioner, which stands for the client setting.
void add_partitioner(program::command app, std::optional<key_partitioner>& target);
// The table of settings, for --help.
std::string settings_footer();

// The records that Kafka's consumers get from a topic.
std::string_view isolation_in_words(bool committed_only);
// Says so when the topic's records are acknowledged before they are synced.
void tell_of_late_syncs(program::console& term, const client::topic_info& topic);
// Warns if `given` has settings of a bucket, and the cluster has none or the topic cannot use it.
void warn_of_missing_bucket(program::console& term, const std::map<std::string, std::string>& given,
                            const client::topic_info& topic);

// Creates it and prints notes about it (one consumer per group; how long records are kept).
client::result<client::topic_info> create_topic(program::console& term, const client::cluster& cluster,
                                                const client::new_topic& wanted);

} // namespace pessoa::cli
