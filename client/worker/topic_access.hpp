// Finds and creates a worker's topics, and reads those in which it keeps its own records.
#pragma once

#include "client/rpc/group_engine.hpp"
#include "client/scan.hpp"
#include "client/worker/cluster_access.hpp"
#include "pessoa/admin.hpp"

namespace pessoa::client {

// Whether retention can delete records of the topic.
bool has_retention(const topic_info& topic);

// Asks for the topic now, and keeps its metadata up to date.
pending<known_topic> find_topic(cluster_access& cluster, const std::string& name);

struct ensured_topic {
  known_topic topic;
  bool created = false;
};
// An existing topic is left as it is. A new one serves only committed records.
routine<ensured_topic> ensure_topic(cluster_access& cluster, new_topic wanted);

// As a group has committed it.
reader_position position_in(const std::vector<group_position>& offsets, const topic_partition& at);
using position_verdicts = std::map<topic_partition, position_verdict>;
// For the partitions that have an offset and a leader; for a thread that may block.
result<position_verdicts> check_group_positions(const cluster& on, const std::string& group,
                                                const topic_description& topic);

// To be polled beside a reader that has to reach these ends. It notes each open transaction before them as a trouble.
routine<void> watch_open_transactions(cluster_access& cluster, std::map<topic_partition, int64_t> ends);

using record_visitor = std::function<result<void>(const received&)>;
// Visits the records below `end`, by default the high watermark, and then those that may have replaced some of them.
// It begins at the first record, unless `from` is given.
routine<void> read_up_to(cluster_access& cluster, known_topic topic, int32_t partition,
                         std::optional<int64_t> end, record_visitor visit, reader_position from = {},
                         on_compaction compaction = on_compaction::read_past);
// Visits all records, also those of open and aborted transactions; for a thread that may block. Error also: unknown_topic.
result<void> read_partition(const cluster& from, const topic_partition& at, const record_visitor& visit);

} // namespace pessoa::client
