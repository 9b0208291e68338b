// The requests of one node to the others for a report. node/rpc/remote_nodes.hpp implements it.
//
// Each node answers for itself alone. All calls have a timeout. Errors: leader_not_available (the node is down or did
// not answer), and the node's own.
#pragma once

#include "actors/client_requests.hpp"
#include "api/health.hpp"
#include "schema/records/compaction_progress.hpp"

#include <kj/async.h>

#include <map>
#include <string>
#include <vector>

namespace pessoa::api {

// Partitions, each with the offsets whose times are wanted (actors::status_query).
using replica_queries = std::map<partition_key, std::vector<offset>>;

// The parts of health_verdict that only the answering node knows.
struct local_health {
  std::vector<std::string> failed_copies, transaction_notes;
  std::vector<std::string> bucket_problems = {};
  std::vector<health_finding> findings = {};
};

struct bucket_report; // api/bucket_report.hpp

class other_nodes {
public:
  virtual kj::Promise<result<local_health>> health(node_id node) = 0;
  // By partition index. The node knows the offsets of the partitions that it leads, and the failures of its replicas.
  virtual kj::Promise<result<std::vector<actors::partition_status>>>
  partition_statuses(node_id node, const std::string& topic) = 0;
  // local_replica_statuses() on that node.
  virtual kj::Promise<result<std::vector<actors::partition_status>>>
  replica_statuses(node_id node, const replica_queries& queries) = 0;
  // front::verify_replica on that node.
  virtual kj::Promise<result<actors::verified_log>> verify_replica(node_id node, const partition_key& key,
                                                                   offset from, offset end) = 0;
  // front::local_compaction_progress on that node, once it has applied `at_least`.
  virtual kj::Promise<result<compaction_progress>>
  find_compaction_progress(node_id node, const topic_id& topic, metadata_index at_least) = 0;
  // local_bucket_report() on that node.
  virtual kj::Promise<result<std::shared_ptr<bucket_report>>>
  bucket_reports(node_id node, const std::vector<partition_key>& keys) = 0;

protected:
  ~other_nodes() = default;
};

} // namespace pessoa::api
