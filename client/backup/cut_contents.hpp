// One moment of a cluster, as a backup saves it: plain values.
#pragma once

#include "client/core/deletion_watch.hpp"
#include "pessoa/admin.hpp"
#include "schema/batch/marker.hpp"

#include <algorithm>
#include <optional>

namespace pessoa::client {

struct cut_partition {
  int64_t start = 0, end = 0;
  std::vector<aborted_range> open = {}; // the transactions that are left out, whatever their outcome

  // The first offset of the oldest of them, or else the end.
  [[nodiscard]] int64_t stable_end() const {
    return open.empty() ? end : std::ranges::min(open, {}, &aborted_range::first).first.value();
  }
};

struct cut_topic {
  topic_info info;
  std::vector<cut_partition> partitions = {};
  std::map<std::string, std::vector<group_offset>> groups = {}; // by group id
};

struct cluster_cut {
  std::string id;
  std::vector<cut_topic> topics = {};      // by name
  std::vector<std::string> restoring = {}; // selected, and left out
};

struct committed_batches {
  std::vector<uint8_t> data; // markers and the batches of aborted and open transactions are gaps
  bool compacted = false;    // the log itself lacks records in this range
  deletion_marks marks = {};
};

} // namespace pessoa::client
