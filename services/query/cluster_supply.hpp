// Gives a query that ends the committed records of a cluster's topics, as they are at its start: an owned table at its
// newest cut, and any other topic up to its high watermarks.
#pragma once

#include "services/query/query.hpp"
#include "services/query/topic_reader.hpp"

namespace pessoa::query {

class cluster_supply final : public record_supply {
public:
  // `query` outlives this. Each reader fetches about `fetch_bytes` ahead. `say` gets the reasons for which it waits.
  cluster_supply(client::cluster cluster, const planned_query& query, size_t fetch_bytes,
                 std::function<void(const std::string&)> say)
      : cluster_(std::move(cluster)), query_(query), fetch_bytes_(fetch_bytes), say_(std::move(say)) {}

  client::result<std::vector<int64_t>> note_ends(const wait_check& check) override;
  client::result<std::unique_ptr<source_reader>> open(size_t source) override;
  client::result<std::unique_ptr<source_reader>> open_ahead(size_t source) override;

private:
  [[nodiscard]] client::result<std::unique_ptr<topic_reader>> open_to_present_ends(size_t source) const;
  [[nodiscard]] std::vector<size_t> order_sources() const;
  client::result<void> await_cuts(const std::string& owner, const wait_check& check);
  client::result<void> open_at_cuts(const std::string& owner);

  client::cluster cluster_;
  const planned_query& query_;
  size_t fetch_bytes_;
  std::function<void(const std::string&)> say_;
  client::table_cuts cuts_;
  std::map<std::string, client::partition_ranges> ranges_; // by topic
  std::vector<std::unique_ptr<topic_reader>> readers_;     // by source; null once it is handed out
};

} // namespace pessoa::query
