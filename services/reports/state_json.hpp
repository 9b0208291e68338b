// The JSON of `--output json` and of the HTTP API. Its fields are a contract.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/access/access_records.hpp"
#include "services/program/json.hpp"

namespace pessoa::reports {

program::json cluster_as_json(const client::cluster_info& info);
program::json health_as_json(const client::cluster_health& h);
program::json actor_as_json(int32_t node, const client::actor_info& actor);
program::json event_as_json(const client::node_event& e);
program::json moves_as_json(const client::move_report& report);
program::json load_as_json(const client::cluster_load& load);

// How many copies each partition has now; more may be wanted than there are nodes.
size_t replicas_of(const client::topic_info& topic);
// The field `mirror`, which only topics have that a mirror has created.
program::json mirror_mark_as_json(bool is_restoring);
program::json topic_summary_as_json(const client::topic_info& topic);
// The settings in force, but compression.type as it was set, although every codec acts as "producer".
std::map<std::string, std::string> shown_config(const client::topic_description& found);
program::json topic_as_json(const client::topic_description& found);

program::json group_summary_as_json(const client::group_info& group);
program::json members_as_json(const client::group_description& group);
program::json transaction_as_json(const client::transaction_info& transaction);

program::json user_as_json(const user_change& user);
program::json rule_as_json(const access_rule& rule);
program::json quota_as_json(const quota_change& quota);

} // namespace pessoa::reports
