// The seam between a connection and the requests on it: the listener (node/) brings whole frames in their order, the
// service answers each, in its own time. The listener writes the answers in the order of the requests.
//
// Commands to a partition are sent before serve() returns, so requests of one connection reach it in order. The listener
// keeps a request back until those whose effects it has to see are answered.
#pragma once

#include "api/login.hpp"
#include "api/unacknowledged_batches.hpp"
#include "kafka/codec/writer.hpp"
#include "schema/seams/io_loop.hpp"

#include <memory>
#include <optional>
#include <string>

namespace pessoa::kafka {

// A frame's body, behind its length. This is the only reference to it, so batches in it may be stamped in place. The memory and
// its share of the budgets are freed with the last reference.
struct request_frame {
  std::shared_ptr<uint8_t[]> data;
  size_t size = 0;
  std::shared_ptr<void> charge;

  // The same bytes for reading; keeps data and charge.
  [[nodiscard]] bytes view() const;
};

class fetch_session;
class follower_refusals;
class read_ahead;

// One connection, as handlers see it. Only on its loop; lives as long as the connection or the last request on it.
struct caller {
  host_port reached;              // the address of ours that the client reached
  std::string software = "?";     // name and version as ApiVersions told them, quoted
  std::unique_ptr<api::front> to; // the node; it knows the client's address and id
  std::shared_ptr<fetch_session> fetches = nullptr;
  std::shared_ptr<api::login_attempt> login = nullptr; // from SaslHandshake to its end
  bool is_login_raw = false;
  duration pause{0}; // set by serve_directly(): from now on the connection is not read for so long
  api::unacknowledged_batches batches = {};
  std::shared_ptr<read_ahead> ahead = nullptr;
  std::shared_ptr<follower_refusals> refusals = nullptr;
  // librdkafka's send_offsets_to_transaction() waits for ever for a group coordinator that it has dropped, unless one of its
  // connections changes its state. So from AddOffsetsToTxn until EndTxn, this one is closed when it is idle for a moment.
  bool may_be_stuck = false;

  [[nodiscard]] bool is_librdkafka() const {
    return software.find("rdkafka") != std::string::npos
           || software.find("confluent-kafka") != std::string::npos;
  }
};

struct answer {
  std::optional<encoded> message;             // nullopt: the request gets none (acks=0)
  std::vector<std::shared_ptr<void>> charges; // places in a budget: let go of when the message is written
  std::optional<error> close;                 // after the message the connection ends, for this reason
  duration mute{0};                           // after the message the connection is not read for so long
};

// Gets an answer without a promise. Produce requests are so many and so small that promises would be most of
// their cost.
class answer_listener {
public:
  // On the connection's loop. The first answer counts.
  virtual void answered(answer told) = 0;

protected:
  ~answer_listener() = default;
};

// Decides which earlier requests of its connection a request waits for.
enum class request_kind : uint8_t {
  read,
  session_fetch, // a read that advances the connection's fetch session
  // Writes. Their recipient takes those of one kind in order, and judges each by its newest state.
  produce,
  group_member,
  queue_worker,
  other_write,
};

class service {
public:
  virtual ~service() noexcept(false) = default;
  [[nodiscard]] virtual request_kind kind_of(const caller& /*from*/, int16_t /*api_key*/) const {
    return request_kind::read;
  }
  // Never rejects. Dropping the promise abandons what is parked for it.
  virtual kj::Promise<answer> serve(const std::shared_ptr<caller>& from, request_frame frame) = 0;
  // The fast path, for frequent requests that are never parked. True: the request was taken, and `to` gets the answer, perhaps
  // before this returns. False: the frame is unchanged, and for serve().
  virtual bool serve_directly(const std::shared_ptr<caller>&, request_frame&,
                              const std::shared_ptr<answer_listener>&) {
    return false;
  }
};

} // namespace pessoa::kafka
