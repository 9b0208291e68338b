// The messages by which a node learns how far the partitions are uploaded.
#pragma once

#include "schema/ids.hpp"

#include <cstdint>
#include <map>

namespace pessoa::peer {

struct upload_progress {
  offset end{0};      // of the log, from a leader that was confirmed after the question had arrived
  offset uploaded{0}; // the records below it are in the bucket, or deleted
  friend bool operator==(const upload_progress&, const upload_progress&) = default;
};

struct ask_uploads {
  uint64_t process = 0; // of the asking node
  uint64_t round = 0;
  friend bool operator==(const ask_uploads&, const ask_uploads&) = default;
};

struct uploads_told {
  ask_uploads asked;
  std::map<partition_key, upload_progress> led; // of the topics that upload
  friend bool operator==(const uploads_told&, const uploads_told&) = default;
};

} // namespace pessoa::peer
