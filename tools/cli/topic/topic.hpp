// Shared by the commands of `pessoa topic`.
#pragma once

#include "services/common/program/command.hpp"
#include "services/common/program/connection.hpp"
#include "services/common/reports/state_json.hpp"

#include <map>

namespace pessoa::cli {

void add_topic_alter(command topic, invocation& inv);
void add_topic_columns(command topic, invocation& inv);
void add_topic_create(command topic, invocation& inv);
void add_topic_delete(command topic, invocation& inv);
void add_topic_describe(command topic, invocation& inv);
void add_topic_elect(command topic, invocation& inv);
void add_topic_accept_loss(command topic, invocation& inv);
void add_topic_list(command topic, invocation& inv);
void add_topic_move(command topic, invocation& inv);

// The positional TOPIC, required and checked.
void add_topic_name(command app, std::string& target);
// -c KEY=VALUE, checked against the table of settings.
void add_topic_config(command app, std::map<std::string, std::string>& target, bool empty_resets);
// The table of settings, for --help.
std::string settings_footer();

// Says so when the topic's records are acknowledged before they are synced.
void tell_of_late_syncs(console& term, const client::topic_info& topic);
// Warns if `given` has settings of a bucket, and the cluster has none or the topic cannot use it.
void warn_of_missing_bucket(console& term, const std::map<std::string, std::string>& given,
                            const client::topic_info& topic);

// Creates it and prints notes about it (one consumer per group; how long records are kept).
client::result<client::topic_info> create_topic(console& term, const client::cluster& cluster,
                                                const client::new_topic& wanted);

} // namespace pessoa::cli
