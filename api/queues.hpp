// Queues for Pessoa's own clients: the requests to a coordinator on this node, with their rights and in words.
//
// Errors of all: those of front::ask_group; not_found; invalid_argument (the name is a consumer group's). `node` must outlive the
// promises.
#pragma once

#include "api/front.hpp"

namespace pessoa::api {

struct queue_partition_report {
  std::string topic;
  partition_key key;
  int32_t first_partitions = 0; // of the topic, when the queue first used it
  queue_progress progress = {};

  // Where the queue reads next, or would begin. no_offset: that depends on the records' times, or the bounds are not known.
  [[nodiscard]] offset next(const share_settings& settings, const peer::partition_bounds& bounds) const;
};

struct queue_report {
  share_settings settings;
  int32_t workers = 0;
  // All partitions of its topics, in order of name and index, but for the topics that the caller may not describe.
  std::vector<queue_partition_report> partitions = {};
  int32_t hidden_topics = 0;
  int64_t created = 0; // as in queue_changed
  std::string letters_chosen_by = {};
  std::string letter_refusal = {},
              letter_remedy = {}; // for the first visible topic that gets no dead letters
};

kj::Promise<result<queue_report>> describe_queue(front& node, const std::string& queue);
// Returns false if it exists. Errors also: unknown_topic, invalid_config.
kj::Promise<result<bool>> create_queue(front& node, const std::string& queue,
                                       const std::vector<std::string>& topics, share_settings settings,
                                       bool validate_only, bool is_restored);
// Adds the topics. Returns them, or without any those of the queue. Error also: unknown_topic.
kj::Promise<result<std::vector<std::string>>> open_queue(front& node, const std::string& queue,
                                                         const std::vector<std::string>& topics);
// Error also: invalid_config.
kj::Promise<result<void>> alter_queue(front& node, const std::string& queue, peer::configure_queue change);

// Error of these also: invalid_argument (it has workers).
// Error also: unknown_partition.
kj::Promise<result<void>> seek_queue(front& node, const std::string& queue, protocol::seek_queue change);
// With topics, it only forgets the progress in those. Error also: unknown_topic.
kj::Promise<result<void>> delete_queue(front& node, const std::string& queue,
                                       const std::vector<std::string>& topics);

} // namespace pessoa::api
