// The setting `select` of one connector, as the runtime sees it. Only the program has the SQL behind it.
#pragma once

#include "services/connect/runtime/describing_source.hpp"
#include "services/connect/runtime/record_conversion.hpp"

#include <deque>

namespace pessoa::connect {

// On the connector's thread. The calls block.
class record_selection {
public:
  virtual ~record_selection() = default;

  // For a connector that began under an earlier release, before the other calls: they then block if its results would change.
  virtual void keep_former_results() = 0;

  // Before a sink reads the topic. `deletes`: its destination applies tombstones.
  virtual result<void> open_input(const client::topic_info& topic, bool deletes) = 0;
  // Before records that a sink has read are decoded and applied, since the topic's description may have changed.
  virtual result<void> follow_input(const std::string& topic, const std::deque<client::records>& read) = 0;
  // Before a source's batch is applied. `has_tables`: all its topics hold tables. `changed` describes the records
  // before `select`, and afterwards their results.
  virtual result<void> open_outputs(const source_batch& batch, bool has_tables,
                                    topic_descriptions& changed) = 0;

  // As a record_transform. Requires: the record's topic is open.
  virtual result<std::optional<key_and_value>> apply(const client::received& record) = 0;
  // For a record that apply() has refused: the tombstone of its row, if the topic is a table and the key can be computed.
  virtual std::optional<key_and_value> deletion_of_bad(const client::received& record) = 0;
  // Before the results of apply() are stored. Error: blocked, if the statement misspells a name of the topic's records; or if it has
  // one that they lack, unless `was_checked`. True: the records have shown the names, so it is checked from now on.
  virtual result<bool> check_names(const std::string& topic, bool was_checked) = 0;

  // For `check`. Of a sink's topic, it tries the first records, and shows some results as notes.
  virtual result<void> preview_input(const client::topic_info& topic, bool was_checked, notes& shown) = 0;
  virtual result<void> check_output(const std::string& topic, bool has_tables) = 0;
};

// `conversion` decodes a sink's records; it may be null.
using selection_maker = std::function<std::shared_ptr<record_selection>(
    const client::cluster& cluster, std::shared_ptr<record_conversion> conversion)>;

} // namespace pessoa::connect
