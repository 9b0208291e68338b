// A sink that updates by key, and can tell whether its destination has rows.
#pragma once

#include "pessoa/connect/connector.hpp"
#include "schema/base/result.hpp"

namespace pessoa::connect {

struct kept_rows {
  std::string place;             // "table t"
  std::string emptying = {};     // how a person empties that place
  std::string emptying_all = {}; // the same for the whole destination, as sink::how_to_empty() gives it
  bool is_shared = false;        // the place also has the rows of other topics
  const char* harm = "which no tombstone will delete"; // if they are of a replaced topic
};

// A second base class of such a sink.
class keyed_sink {
public:
  virtual ~keyed_sink() = default;
  // None if the destination has no key or no row, or never got a record of the topic with that id. Changes nothing.
  // Requires: the partition is open, or was checked without a problem.
  virtual result<std::optional<kept_rows>> find_kept_rows(const sink_partition& partition,
                                                          const std::string& former_id) = 0;
  // The id of another topic with this name whose rows the destination has, if it records that itself. Else empty. The same
  // requirements hold.
  virtual result<std::string> find_copied_topic(const sink_partition& /*partition*/) { return std::string{}; }
};

// Likewise for any sink. `emptying_all` is empty if it has no keys of that topic, as far as it can tell.
inline result<kept_rows> find_rows_of_topic(sink& to, const sink_partition& partition,
                                            const std::string& id) {
  kept_rows rows{"the destination"};
  if (auto* keyed = dynamic_cast<keyed_sink*>(&to)) {
    PESSOA_TRY(const auto found, keyed->find_kept_rows(partition, id));
    return found.value_or(rows);
  }
  PESSOA_TRY(rows.emptying_all, to.how_to_empty(partition));
  return rows;
}

} // namespace pessoa::connect
