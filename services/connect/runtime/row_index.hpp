// The latest row of each key of a topic, as hashes of 64 bits: see index_step.
#pragma once

#include "client/worker/topic_access.hpp"
#include "pessoa/connect/connector.hpp"

#include <set>
#include <unordered_map>

namespace pessoa::connect {

class row_index {
public:
  // Requires: the topic's records are committed. With `has_computed_keys`, several rows may share a key.
  row_index(client::cluster_access& cluster, index_step step, bool has_computed_keys)
      : cluster_(cluster), step_(std::move(step)), has_computed_keys_(has_computed_keys),
        reading_(read_topic()) {}
  row_index(const row_index&) = delete;
  row_index& operator=(const row_index&) = delete;

  // True once, when the topic has been read.
  result<bool> poll();
  // Gives a repeated row its header, or lets it only mark its key.
  void compare(source_record& row);

  [[nodiscard]] const std::string& topic() const { return step_.topic; }
  // The connectors that the records name.
  [[nodiscard]] const std::set<std::string>& writers() const { return writers_; }

private:
  client::routine<void> read_topic();

  client::cluster_access& cluster_;
  index_step step_;
  bool has_computed_keys_;
  std::unordered_map<uint64_t, uint64_t> rows_;
  std::set<std::string> writers_;
  std::optional<client::routine<void>> reading_;
};

} // namespace pessoa::connect
