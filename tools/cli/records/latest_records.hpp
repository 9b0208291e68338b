// The newest record of each key, for `consume --latest`. Holds one record for each key in memory.
#pragma once

#include "client/core/split_keys.hpp"
#include "pessoa/record.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_map>

namespace pessoa::cli {

class latest_records {
public:
  // A worker's changelog has the state of one task in each partition, and tasks use the same keys.
  void keep_partitions_apart(const std::string& topic) { changelogs_.insert(topic); }
  // Requires: the records of a partition come in order of offset. Error: the key is in two partitions.
  client::result<void> add(const client::received& record);
  // Visits the keys that are not deleted, in order of topic, partition and offset, while `visit` returns true.
  void for_each(const std::function<bool(const client::received&)>& visit) const;
  [[nodiscard]] uint64_t without_key() const { return without_key_; }

private:
  struct version {
    client::key_places places;
    int64_t offset = -1, timestamp_ms = -1;
    std::optional<std::string> value;
    std::vector<client::header> headers;
  };
  using by_key = std::unordered_map<std::string, version>;

  std::map<std::string, std::map<int32_t, by_key>, std::less<>> topics_; // by topic and scope
  std::set<std::string> changelogs_;
  uint64_t without_key_ = 0;
};

} // namespace pessoa::cli
