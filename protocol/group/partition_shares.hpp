// How the members of a group share the partitions of their topics: evenly, and with as few changes as that takes.
//
// A partition stays with its owner, unless the owner would have two more than another member that could take it. A partition
// that moves is left out of one assignment: its owner gives it up and joins again, and the next assignment names the new owner.
// So a partition never has two readers, and partitions that stay are read without a pause.
//
// Of the partitions that move, a member gets those with a replica in its rack, as far as there are any. No partition moves
// for the sake of racks alone.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace pessoa::protocol {

using topic_part = std::pair<std::string, int32_t>; // a topic's name and a partition's number
using topic_parts = std::set<topic_part>;

// How many partitions a topic has; 0: there is no such topic.
using topic_sizes = std::function<int32_t(const std::string&)>;
// In which racks a partition has replicas.
using replica_racks = std::function<std::set<std::string>(const topic_part&)>;

struct share_claim {
  std::string member;
  std::vector<std::string> topics; // subscribed
  topic_parts owned;               // that it reads now
  int32_t generation =
      -1; // of the assignment of `owned`: if two members claim a partition, the later one has it
  std::string rack = {}; // where it runs; empty: unknown
};

// By member; each has an entry.
std::map<std::string, topic_parts> share_partitions(const std::vector<share_claim>& members,
                                                    const topic_sizes& sizes,
                                                    const replica_racks& racks = {});

// Topics whose partitions of one number belong to one member.
using topic_bundles = std::vector<std::vector<std::string>>;
// The only assignment strategy of members with these bundles. It is cooperative.
inline constexpr std::string_view bundle_strategy_prefix = "pessoa-tasks-";
std::string bundle_strategy(const topic_bundles& bundles);
// Shares the first topic of each bundle as share_partitions() does; the other topics follow it.
std::map<std::string, topic_parts> share_bundles(std::vector<share_claim> members,
                                                 const topic_bundles& bundles, const topic_sizes& sizes,
                                                 const replica_racks& racks = {});

// The same as share_partitions(), for a coordinator that itself ensures one reader per partition: partitions that move are in the new owner's part
// at once.
std::map<std::string, topic_parts> share_all_partitions(const std::vector<share_claim>& members,
                                                        const topic_sizes& sizes,
                                                        const replica_racks& racks = {});
// Kafka's range assignor: each topic by itself, with consecutive partitions for each subscribed member, in the order of the
// claims. Members with the same topics get the same partitions of each, so that records with the same key stay together.
std::map<std::string, topic_parts> share_by_range(const std::vector<share_claim>& members,
                                                  const topic_sizes& sizes);

} // namespace pessoa::protocol
