// Fills one mirror topic after the other with the mirror's calls, while a consumer reads it and a producer waits for it.
// It promotes each without stopping the copy, as `pessoa mirror promote --force` does.
#pragma once

#include "client/rpc/consumer_engine.hpp"
#include "client/rpc/producer_engine.hpp"
#include "pessoa/admin.hpp"
#include "simulations/workload/history.hpp"
#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

// Requires: the process has ended before this goes.
class mirror_client {
public:
  static constexpr const char* check = "a_promotion_is_final";
  static constexpr const char* about =
      "a mirror has the source's records at their offsets, then only records of "
      "producers, and none of those before its promotion";

  // `settings`: of its topics.
  mirror_client(client_process& in, const history& past, std::map<std::string, std::string> settings);
  mirror_client(const mirror_client&) = delete;
  mirror_client& operator=(const mirror_client&) = delete;
  ~mirror_client();

  void start(); // inside the loop
  // It begins no further mirror.
  void stop() { stopped_ = true; }
  // Since stop(): the mirror that is not promoted, written and read yet, in words.
  [[nodiscard]] std::optional<std::string> open() const;
  [[nodiscard]] bool has_completed() const { return completed_ > 0; }

private:
  struct mirror {
    client::topic_info topic;
    timestamp began;                                                // of the source's records
    int64_t copied = 0, read = 0;                                   // ends
    std::optional<int64_t> first_produced = {};                     // that was read
    std::map<int64_t, std::string> acknowledged = {}, records = {}; // to the producer; as read
    int32_t sending = 0;
    bool copying = true, promoting = false;
  };
  using mirror_ptr = std::shared_ptr<mirror>;

  void begin_next();
  void copy(const mirror_ptr& to);
  void produce(const mirror_ptr& to);
  void send_late_batch(const mirror& to, int64_t at);
  void promote(const mirror_ptr& which);
  void assign(const mirror_ptr& which);
  void poll(const mirror_ptr& from);
  void take(mirror& from, int64_t at, const std::string& value);
  void conclude(const mirror& done);
  void fail(const mirror& about_which, const std::string& what);
  void later(world_time mean, std::function<void()> work);

  client_process& process_;
  const history& past_;
  std::map<std::string, std::string> settings_;
  std::shared_ptr<client::producer_engine> producer_;
  std::shared_ptr<client::consumer_engine> consumer_;
  mirror_ptr current_; // null between two
  uint64_t completed_ = 0, sent_ = 0;
  bool stopped_ = false;
};

} // namespace pessoa::sim
