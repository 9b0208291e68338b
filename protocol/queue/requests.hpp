// The requests of workers to a queue's dispatcher, and the answers: plain values, without a client's protocol.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::protocol {

// Kafka's error numbers.
enum class queue_error : int16_t {
  none = 0,
  unknown_partition = 3,
  not_leader = 6, // of an acknowledgement, as the next: it may have taken effect
  timed_out = 7,
  topic_denied = 29,
  invalid_request = 42,
  unknown_queue = 69, // only for Pessoa's own clients
  unknown_topic_id = 100,
  not_the_holder = 121,
  session_not_found = 122,
  wrong_session_epoch = 123,
  too_many_sessions = 133,
};

enum class acknowledge_type : uint8_t { accept, release, reject, renew, give_back };

struct acknowledgement {
  offset first{0}, last{0};
  acknowledge_type says = acknowledge_type::accept;
  int16_t deliveries = 0;  // of the delivery that it is about; 0: any
  std::string reason = {}; // for a dead letter
};

// Dead letters of one partition, whose records are to be delivered again.
struct retry_request {
  struct letter {
    offset at{0}, record{0};
    offset from{0}; // the partition's letters from here to `at` count as retried afterwards
  };
  partition_key partition;
  topic_id letter_topic;
  int64_t series = 0;
  std::vector<letter> letters = {}; // ascending
  bool discards = false;            // their records stay done
};
enum class retry_outcome : uint8_t { retried, expired, foreign, too_many_ranges };

struct fetch_limits {
  size_t records = 0, bytes = 0; // the first record may exceed `bytes`
};

struct worker_request {
  static constexpr int32_t opens = 0, closes = -1; // in place of an epoch

  std::string worker;
  int32_t epoch = opens; // of its session, which counts the requests
  std::map<partition_key, std::vector<acknowledgement>> acknowledgements;
  std::vector<partition_key> added, forgotten;                // the session's partitions
  std::optional<fetch_limits> fetch;                          // nullopt: it only acknowledges
  instant wait_until{};                                       // for records
  std::function<bool(const topic_id&)> may_read;              // empty: all topics
  std::function<std::shared_ptr<void>(size_t bytes)> reserve; // as in actors::fetch_command
  // Pessoa's own clients choose their lock, and open their session with every request. 0: the queue's setting.
  duration lock{0};
  std::optional<retry_request> retry = {}; // it has no session, and nothing else but `may_read`

  [[nodiscard]] bool is_native() const { return lock > duration{0}; }
};

struct acquired_range {
  offset first{0}, last{0};
  int16_t deliveries = 0;
  friend bool operator==(const acquired_range&, const acquired_range&) = default;
};

struct partition_answer {
  queue_error fetch_error = queue_error::none, acknowledge_error = queue_error::none;
  bytes batches;
  std::vector<acquired_range> acquired;    // exactly the records in `batches`
  std::shared_ptr<void> charge;            // from `reserve`
  std::vector<offset> refused = {};        // the first offset of each acknowledgement that got not_the_holder
  std::vector<retry_outcome> retried = {}; // fewer than the letters if the next one has to wait
  int64_t expired = 0; // for native workers: offsets that the queue has lost since it last told one

  void drop_records() {
    batches = {};
    acquired.clear();
    charge = nullptr;
  }
};

struct worker_answer {
  queue_error error = queue_error::none; // of the session: nothing was done
  std::map<partition_key, partition_answer> partitions = {};
  duration lock{0};
};

} // namespace pessoa::protocol
