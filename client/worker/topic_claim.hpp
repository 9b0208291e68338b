// Makes a writer the owner of a topic, or lets it share one. docs/internals/protocols/owners.md
#pragma once

#include "client/worker/topic_access.hpp"

namespace pessoa::client {

struct claimant {
  std::string owner = {};            // "source shop"
  std::string transactional_id = {}; // one of its own
};

// The error for a writer that finds another owner, with the command that hands the topic over.
error owned_by_another(const topic_info& topic, const std::string& writer);

// The topic serves only committed records from now on, and a claim of `writer` ends. False: the cluster lacks the feature
// level. Error also: topic_owned.
routine<bool> share_topic(cluster_access& cluster, topic_info topic, claimant writer = {});

using record_test = std::function<bool(const received&)>;
// Succeeds only if all records of the topic are the writer's own, up to the moment from which the leaders refuse others.
// Without `is_own` nothing is read, and the topic must be empty. False: the cluster lacks the feature level.
// Errors also: topic_owned, with the command that hands it over, and with the reason foreign_records if it has no owner;
// topic_denied, if it has records that the user may not read. Requires: no other reader of this topic.
routine<bool> claim_topic(cluster_access& cluster, known_topic topic, claimant writer, record_test is_own);

} // namespace pessoa::client
