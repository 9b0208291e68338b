// The client's metadata: nodes, topics and leaders. Never goes back: an answer with an older index than one
// already seen is dropped, whichever node gave it (failures N8), and a partition's leader epoch never falls.
//
// Pure and not thread-safe.
#pragma once

#include "pessoa/cluster.hpp"
#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::client {

struct known_topic {
  topic_id id;
  topic_info info;
  size_t message_bytes_max = 0; // from its config; 0: not told
};

// A node's answer, in the words of the cache.
struct metadata_answer {
  metadata_index index{-1};
  cluster_id cluster;
  int32_t controller = -1;
  std::vector<node_info> nodes;
  std::vector<known_topic> topics;
  std::vector<std::pair<std::string, error>> missing; // asked for by name, and why there is no answer
  bool all_topics = false;                            // every topic there is, is in it
  bool more = false;                                  // once the parts behind this one are
  double produce_quota = 0;                           // bytes a second for this client on each node; 0: none
};

// The pause before a client that watches for a new leader asks for the next change. Each answer has all its partitions, so
// with thousands of them a returning node would keep both sides busy. `waited`: since the client last missed a leader.
duration news_pause(const metadata_answer& answer, duration waited);

class metadata_cache {
public:
  enum class verdict { taken, too_old };
  verdict apply(const metadata_answer& answer);

  // An admin answer had this index: later metadata must be at least as new.
  void at_least(metadata_index index);
  [[nodiscard]] metadata_index index() const { return index_; }

  [[nodiscard]] const known_topic* topic(const std::string& name) const;
  // Why a topic is missing, from the newest answer; nullptr if no answer said so.
  [[nodiscard]] const error* missing(const std::string& name) const;
  [[nodiscard]] const node_info* node(int32_t id) const;
  [[nodiscard]] const std::map<int32_t, node_info>& nodes() const { return nodes_; }
  [[nodiscard]] double produce_quota() const { return produce_quota_; }

  // Forgets that a topic is missing, so that the next question is asked anew.
  void forget_missing(const std::string& name) { missing_.erase(name); }
  // Forgets a topic that is known to be outdated, until the next answer.
  void forget_topic(const std::string& name) { topics_.erase(name); }

private:
  metadata_index index_{-1};
  std::map<int32_t, node_info> nodes_;
  std::map<std::string, known_topic> topics_;
  std::map<std::string, error> missing_;
  double produce_quota_ = 0;
};

} // namespace pessoa::client
