// Reads the committed records of a topic from its start up to high watermarks that it has noted.
#pragma once

#include "client/worker/cuts.hpp"
#include "services/query/record_supply.hpp"
#include "services/reports/open_transactions.hpp"

#include <functional>

namespace pessoa::query {

// Whether a query waits for the cause to pass.
bool is_temporary(const client::error& why);

// As client::find_cuts(), for a thread that may block.
client::result<client::table_cuts> find_cuts(const client::cluster& cluster,
                                             std::vector<client::topic_info> topics);

class topic_reader final : public source_reader {
public:
  // It fetches about `fetch_bytes` ahead. `say` gets the reasons for which it waits. A reader of a table reads past compaction.
  static client::result<topic_reader> open(const client::cluster& cluster, client::topic_info topic,
                                           size_t fetch_bytes, std::function<void(const std::string&)> say);
  // Reads an owned table up to its cut. Error of read() also: one with the reason overtaken_by_compaction.
  static client::result<topic_reader> open_at_cut(const client::cluster& cluster, client::topic_info topic,
                                                  const client::table_cut& cut, size_t fetch_bytes,
                                                  std::function<void(const std::string&)> say);

  // Takes the present high watermarks as its ends. Error also: unknown_topic_id.
  client::result<void> note_ends();
  // Lowers the ends to those that another reader of the topic has noted. Requires: no read() yet.
  client::result<void> limit_to(const client::partition_ranges& limits);
  [[nodiscard]] bool is_done() const override { return scan_.is_done(); }
  // Whether no transaction is open below the ends; if one is, it waits a short time. Requires: no read() yet.
  client::result<bool> are_ends_stable();
  // Passes on the records that come within a short time. An open transaction below an end holds it up.
  client::result<void> read_batches(const batch_visitor& visit) override;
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
  client::result<void> finish_current_partitions();

  client::cluster cluster_;
  client::topic_info topic_;
  client::scan scan_;
  std::function<void(const std::string&)> say_;
  std::optional<clock::time_point> quiet_since_;
  bool is_at_cut_ = false;
  bool has_explained_ = false; // the present wait
};

} // namespace pessoa::query
