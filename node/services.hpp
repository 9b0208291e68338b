// The services for a node's listeners: actors, routes, and the facts that every answer needs. One per node,
// shared by all network threads, immutable after start.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/routing.hpp"
#include "node/stream/byte_budget.hpp"
#include "schema/limits.hpp"

#include <memory>

#include <string>

namespace pessoa::api {
class quota_buckets;
class security_services;
} // namespace pessoa::api

namespace pessoa::node {

class elsewhere_by_loop;
class member_registry;
class outbox_by_loop;

struct services {
  actors::environment* env = nullptr;
  actors::broker_actor broker;
  actors::controller_actor controller;
  actors::gateway_actor gateway;
  actors::bucket_actor bucket; // null without --bucket
  actors::supervisor_actor supervisor;
  std::shared_ptr<byte_budget> replies; // batches that were read and are not on their way to the client yet
  std::shared_ptr<elsewhere_by_loop> elsewhere; // the other nodes' sessions
  std::shared_ptr<outbox_by_loop> outboxes;     // batches on their way to partitions
  std::shared_ptr<member_registry> members;     // the actors of connected members of consumer groups
  api::security_services* security = nullptr;   // null: the cluster is open
  std::shared_ptr<api::quota_buckets> quotas;
  cluster_id cluster;
  bool auto_create = false;
  int32_t default_partitions = 1;
  int64_t default_retention_ms = -1;
  int32_t offsets_partitions = 8;
  std::string version;
  std::string data_path;
};

} // namespace pessoa::node
