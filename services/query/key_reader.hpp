// Reads the records of one key from a topic's index, in place of a scan.
#pragma once

#include "pessoa/keyed_topic.hpp"
#include "services/query/record_supply.hpp"

namespace pessoa::query {

class key_reader final : public source_reader {
public:
  // It reads within `ranges`; without them up to the key's newest record. None: the topic has no index, or that cannot answer now.
  static std::optional<key_reader> open(const client::cluster& cluster, const client::topic_info& topic,
                                        std::string key, std::optional<client::partition_ranges> ranges);

  [[nodiscard]] bool is_done() const override { return is_done_; }
  // Passes on one page. Error also: offset_out_of_range, if unread records were deleted.
  client::result<void> read_batches(const batch_visitor& visit) override;
  [[nodiscard]] client::scan_progress progress() const override { return {}; }
  [[nodiscard]] bool has_all_keys() const override { return false; }
  // Whether its first answer shows what the key was at the ends. Requires: no read() yet.
  [[nodiscard]] bool has_last_version() const;

private:
  key_reader(client::cluster cluster, client::keyed_topic index, client::topic_info topic, std::string key,
             std::optional<client::partition_ranges> ranges, client::history_page first)
      : cluster_(std::move(cluster)), index_(std::move(index)), topic_(std::move(topic)),
        key_(std::move(key)), ranges_(std::move(ranges)), page_(std::move(first)) {}
  [[nodiscard]] bool is_beyond_end(const client::keyed_record& record) const;

  client::cluster cluster_;
  client::keyed_topic index_;
  client::topic_info topic_;
  std::string key_;
  std::optional<client::partition_ranges> ranges_;
  client::history_page page_; // not yet passed on
  bool is_done_ = false;
};

} // namespace pessoa::query
