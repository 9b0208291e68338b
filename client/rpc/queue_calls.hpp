// Calls about queues, to their coordinators and to the leaders of their partitions. Documented in client.capnp.
#pragma once

#include "client/queue_state.hpp"
#include "client/rpc/engine.hpp"

namespace pessoa::client {

// With the settings as they are given.
enum class queue_origin : uint8_t { caller, backup };
kj::Promise<result<bool>> create_queue(engine& core, const new_queue& queue, bool validate_only = false,
                                       queue_origin origin = queue_origin::caller);
kj::Promise<result<std::vector<std::string>>> open_queue(engine& core, const std::string& queue,
                                                         const std::vector<std::string>& topics);
kj::Promise<result<stored_queue>> describe_queue(engine& core, const std::string& queue, bool with_bounds);
kj::Promise<result<bool>> alter_queue(engine& core, const std::string& queue, const share_settings& changes,
                                      bool validate_only);
// A negative time drops the scheduled jobs that the seek passes.
kj::Promise<result<bool>> seek_queue(engine& core, const std::string& queue,
                                     const std::map<topic_partition, int64_t>& offsets,
                                     int64_t keeps_due_after_ms);
kj::Promise<result<bool>> delete_queue(engine& core, const std::string& queue,
                                       const std::vector<std::string>& topics);
struct restored_partition {
  partition_key key;
  int32_t first_partitions = 0;
  std::string progress; // encoded
};
kj::Promise<result<bool>> restore_progress(engine& core, const std::string& queue,
                                           const std::vector<restored_partition>& partitions);

struct letter_batch {
  struct letter {
    int64_t at = 0, record = 0;
    int64_t from = 0; // one past the partition's last earlier letter that stays dead
  };
  topic_partition partition; // of the records
  topic_id letter_topic;
  int64_t series = 0;
  std::vector<letter> letters = {};
  bool discards = false;
};
enum class letter_outcome : uint8_t { retried, expired, foreign, too_many_ranges };
kj::Promise<result<std::vector<letter_outcome>>> retry_letters(engine& core, const std::string& queue,
                                                               const letter_batch& batch);

} // namespace pessoa::client
