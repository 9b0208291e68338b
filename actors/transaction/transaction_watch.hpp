// The oldest open transaction of each partition that this node leads, for metrics and health. Thread-safe.
#pragma once

#include "schema/records/transaction_table.hpp"

#include <memory>
#include <optional>
#include <vector>

namespace pessoa::actors {

struct open_transaction {
  partition_key partition;
  producer_id producer = no_producer;
  timestamp since = no_timestamp;
  friend bool operator==(const open_transaction&, const open_transaction&) = default;
};

struct watched_transactions;

class transaction_watch {
public:
  // The part of one leader or group coordinator. Its transaction leaves the watch with it.
  class reporter {
  public:
    reporter(transaction_watch& watch, const partition_key& partition)
        : watch_(watch.shared_), partition_(partition) {}
    reporter(const reporter&) = delete;
    reporter& operator=(const reporter&) = delete;
    reporter(reporter&&) = delete;
    reporter& operator=(reporter&&) = delete;
    ~reporter() { publish(std::nullopt); }

    void update(const transaction_table& table);
    // The coordinator did not know an open transaction.
    void note_lost(producer_id producer, timestamp now);

  private:
    void publish(const std::optional<open_transaction>& oldest);

    std::shared_ptr<watched_transactions> watch_;
    partition_key partition_;
    std::optional<open_transaction> published_;
  };

  transaction_watch();

  // Oldest first.
  [[nodiscard]] std::vector<open_transaction> oldest() const;
  [[nodiscard]] std::optional<open_transaction> last_lost() const; // `since`: when it was aborted

private:
  std::shared_ptr<watched_transactions> shared_;
};

} // namespace pessoa::actors
