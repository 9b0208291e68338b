// The state of a cluster, as far as one file's plan depends on it. Reading it changes nothing.
#pragma once

#include "services/registry/store/store_state.hpp"
#include "tools/cli/apply/identities.hpp"
#include "tools/cli/apply/wanted_state.hpp"

#include "pessoa/admin.hpp"
#include "pessoa/queue_admin.hpp"

namespace pessoa::cli::apply {

struct cluster_state {
  int32_t nodes = 0;                 // without those that are leaving
  bool is_open = false;              // it has no secret, and so neither users nor rules
  bool has_bucket = true;            // asked only if a topic needs one
  int64_t default_retention_ms = -1; // of new topics
  std::string login;                 // the user whose password this connection has; may be empty
  bool has_login = true;             // of any kind
  bool knows_rules = false;          // `rules` and `users` have been read
  std::map<std::string, client::topic_info> topics;
  std::map<std::string, setting_map> chosen_configs; // of the topics that the file lists
  std::set<std::string> topics_with_records;         // likewise
  std::map<std::string, client::queue_description> queues;
  identity_map queue_identities;
  std::set<std::string> other_groups;       // their names are taken
  std::map<std::string, user_change> users; // with their verifiers, if the file lists a user
  std::set<access_rule> rules;
  std::map<quota_key, double> quotas;
  registry::store_state schemas;
  ownership owned;
};

// Asks only for the kinds that the file lists, has created or can affect, so that a file of topics needs no right to see users.
client::result<cluster_state> read_cluster_state(const client::cluster& cluster, const wanted_state& wanted,
                                                 const ownership& owned);

} // namespace pessoa::cli::apply
