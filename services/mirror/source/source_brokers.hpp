// The source's brokers: their addresses, and connections that threads borrow. All belong to the cluster that answered first.
#pragma once

#include "schema/base/mutex.hpp"
#include "services/mirror/source/broker_connection.hpp"
#include "services/mirror/source/source_cluster.hpp"

#include <functional>

namespace pessoa::mirror {

// Quotas hold fetches back for long, so they have connections of their own.
enum class broker_use : uint8_t { fetches, others };

class source_brokers {
public:
  // It goes back to the idle connections when it is dropped.
  using borrowed = std::unique_ptr<broker_connection, std::function<void(broker_connection*)>>;

  source_brokers(std::vector<host_port> bootstrap, source_settings settings, tls::context_ptr context,
                 std::chrono::milliseconds timeout);

  [[nodiscard]] source_deadline deadline() const { return source_clock::now() + timeout_; }
  void interrupt() { access_.interrupt.raise(); }

  // From the first broker that answers.
  client::result<source_metadata> metadata(const std::optional<std::vector<std::string>>& topics);
  client::result<borrowed> borrow(int32_t broker, broker_use use);
  // The broker that has last given metadata.
  client::result<borrowed> borrow_any();
  // It knows of a newer leader than the last metadata did, so it gives the next.
  void prefer(int32_t broker);

private:
  client::result<borrowed> borrow_at(const host_port& address, broker_use use, source_deadline deadline);
  client::result<void> check_cluster(broker_connection& connection, source_deadline deadline);
  void change_informant(const host_port& unreachable);
  std::vector<host_port> addresses_in_turn();
  std::optional<host_port> address_of(int32_t broker);

  const std::vector<host_port> bootstrap_;
  const std::chrono::milliseconds timeout_;
  source_access access_;
  checked_mutex mutex_;
  std::optional<std::string> cluster_id_ PESSOA_GUARDED_BY(mutex_);
  std::map<int32_t, host_port> brokers_ PESSOA_GUARDED_BY(mutex_);
  host_port informant_ PESSOA_GUARDED_BY(mutex_); // is asked first for metadata
  std::multimap<std::pair<std::string, broker_use>, std::unique_ptr<broker_connection>>
      idle_ PESSOA_GUARDED_BY(mutex_);
};

// As this one broker sees it.
client::result<source_metadata> metadata_of(broker_connection& connection,
                                            const std::optional<std::vector<std::string>>& topics,
                                            source_deadline deadline);

} // namespace pessoa::mirror
