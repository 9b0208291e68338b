// The cuts of the tables that a source's task owns. Each transaction stores what has changed. docs/internals/protocols/cuts.md
#pragma once

#include "schema/cut_offsets.hpp"
#include "services/connect/runtime/context.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::connect {

class cut_writer {
public:
  explicit cut_writer(client::cluster_access& cluster) : cluster_(cluster) {}

  [[nodiscard]] bool has(const std::string& topic) const { return topics_.contains(topic); }
  // Takes the table into the cuts, with the records that it has. Requires: the former writer is fenced, and no transaction of
  // this one has offsets.
  // A table that has lost records has lost its cut too.
  routine<void> add(std::string topic, bool has_lost_records);
  // Of the open transaction.
  void note_write(const client::topic_partition& at, int64_t offset);

  // `is_whole`: the records so far show one commit.
  [[nodiscard]] bool has_changes(bool is_whole) const;
  // Whether readers wait for a cut, or get an old one.
  [[nodiscard]] bool is_overdue() const;
  // For the open transaction, which must then be committed.
  void add_offsets(bool is_whole, std::vector<client::group_position>& to);

private:
  struct partition {
    topic_id topic;
    int64_t cut_end = 0;
    cut_note note = {};
    bool is_stored = false;
  };

  client::cluster_access& cluster_;
  std::set<std::string> topics_;
  std::map<client::topic_partition, partition> partitions_;
  std::set<client::topic_partition> unsettled_; // those that are not stored, or not at the cut
};

} // namespace pessoa::connect
