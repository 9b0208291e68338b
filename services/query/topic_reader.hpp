// Reads the committed records of a topic from its start up to high watermarks that it has noted.
#pragma once

#include "services/query/record_supply.hpp"
#include "services/reports/open_transactions.hpp"

#include <functional>

namespace pessoa::query {

// Whether a query waits for the cause to pass.
bool is_temporary(const client::error& why);

class topic_reader final : public source_reader {
public:
  // It fetches about `fetch_bytes` ahead. `say` gets the reasons for which it waits. A reader of a table reads past compaction.
  static client::result<topic_reader> open(const client::cluster& cluster, client::topic_info topic,
                                           size_t fetch_bytes, std::function<void(const std::string&)> say);

  // Moves the ends to the present high watermarks, also of new partitions. Error also: unknown_topic_id.
  client::result<void> note_ends();
  // Lowers the ends to those that another reader of the topic has noted. Requires: no read() yet.
  client::result<void> limit_to(const client::partition_ranges& limits);
  [[nodiscard]] bool is_done() const override { return scan_.is_done(); }
  // Whether no transaction is open below the ends; if one is, it waits a short time. Requires: no read() yet.
  client::result<bool> are_ends_stable();
  // Error: offset_out_of_range, if records were deleted from the start since it first noted a partition's end.
  [[nodiscard]] client::result<void> check_starts() const;
  // Passes on the records that come within a short time. An open transaction below an end holds it up.
  client::result<void> read(const record_visitor& visit) override;
  [[nodiscard]] client::scan_progress progress() const override { return scan_.progress(); }
  [[nodiscard]] const client::partition_ranges& ranges() const { return scan_.ranges(); }

private:
  using clock = std::chrono::steady_clock;

  topic_reader(client::cluster cluster, client::topic_info topic, client::scan scan,
               std::function<void(const std::string&)> say)
      : cluster_(std::move(cluster)), topic_(std::move(topic)), scan_(std::move(scan)), say_(std::move(say)) {
  }
  [[nodiscard]] client::result<client::topic_info> find_same_topic() const;
  client::result<void> explain_wait();

  client::cluster cluster_;
  client::topic_info topic_;
  client::scan scan_;
  std::function<void(const std::string&)> say_;
  std::map<client::topic_partition, int64_t> starts_;
  std::optional<clock::time_point> quiet_since_;
  bool has_explained_ = false; // the present wait
};

} // namespace pessoa::query
