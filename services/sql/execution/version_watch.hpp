// Notices that an aggregate over all records of a topic meets several versions of one row, which it counts separately.
#pragma once

#include "pessoa/record.hpp"

#include <optional>
#include <string>

namespace pessoa::sql {

class version_watch {
public:
  // `consequence` follows the sentence that says what was noticed.
  version_watch(bool is_compacted, std::string consequence);

  // Gives one warning: at a tombstone, at a record whose header `op` is `update`, or at a record of a compacted topic without
  // that header, since its updates cannot be told from new rows.
  std::optional<std::string> check(const client::received& record);

private:
  bool is_compacted_;
  std::string consequence_;
  bool has_warned_ = false;
};

// How FROM reads the topic as a table.
std::string table_reference(const std::string& topic, bool is_compacted);

} // namespace pessoa::sql
