// Reads and appends to the schema store's topic over one connection. Any thread may call.
#pragma once

#include "services/registry/store/store_copy.hpp"

#include "pessoa/producer.hpp"

#include <chrono>
#include <condition_variable>

namespace pessoa::registry {

class store_log : public std::enable_shared_from_this<store_log> {
public:
  store_log(client::cluster cluster, std::shared_ptr<store_copy> copy)
      : cluster_(std::move(cluster)), copy_(std::move(copy)) {}

  // Brings the copy to an end that the topic's leader has confirmed during this call. Returns its generation.
  client::result<uint64_t> catch_up();
  // Whether this connection may be answered from the copy as it is. It could read lately, or could when the cluster last
  // answered. Waits a moment at most.
  bool may_read_copy();

  // Creates the topic if the copy has none. Requires: the caller has the copy's turn to write.
  client::result<void> append(const std::string& record);

private:
  using time_point = std::chrono::steady_clock::time_point;

  client::result<std::optional<client::topic_info>> find_topic() const;
  client::result<bool> try_to_catch_up(store_copy::position& from);
  client::result<bool> read_up_to(const store_copy::position& from, int64_t end);
  client::result<void> create_topic() const;
  [[nodiscard]] bool has_read_lately();

  const client::cluster cluster_;
  const std::shared_ptr<store_copy> copy_;
  std::optional<client::producer> producer_;

  std::mutex mutex_;
  std::condition_variable checked_;
  std::optional<time_point> read_at_;     // none: the right to read is unproven, or was denied
  std::optional<time_point> check_began_; // of the one that runs in the background
};

// The connection's "default.api.timeout.ms".
std::chrono::milliseconds api_timeout(const client::cluster& cluster);

} // namespace pessoa::registry
