// The rules for topics that were restored from a cut. docs/internals/protocols/backup.md
#pragma once

#include "client/worker/reader_position.hpp"
#include "pessoa/connect/connector.hpp"
#include "services/connect/runtime/stored_state.hpp"

namespace pessoa::connect {

// The start of a second remedy for a destination with records from another restore. A topic remembers only its last restore from
// a bucket, and a mirror none of its source, so only the user can tell.
inline constexpr const char* if_records_are_shared =
    ". But if this cluster has those records too, because they were written after a restore from a bucket, "
    "and then restored again or mirrored, only ";

// Whether it is the topic with that id, or may be a copy of it. `topic` is as sinks know it.
[[nodiscard]] inline bool continues_topic(const client::topic_info& topic, const std::string& id) {
  return client::check_topic(id, topic).is != client::position_fate::replaced;
}

using offset_finder = std::function<result<std::optional<int64_t>>(const std::string& topic_id)>;
using offset_remedy = std::function<std::string(const std::string& topic_id, int64_t offset)>;
// As find_former_offset(), for a sink that cannot list its ids, and looks for other restores by itself.
result<std::optional<int64_t>> find_origin_offset(const sink_partition& partition,
                                                  const offset_finder& stored_for,
                                                  const offset_remedy& remedy);

// The first offset above `from` at which topic_id_at() may change; INT64_MAX if there is none.
[[nodiscard]] int64_t next_id_change(const sink_partition& partition, int64_t from);

// A restore from a bucket keeps the id, and uses the offsets of the lost records again. So from then on its cut stands for the id.
[[nodiscard]] client::topic_info as_sinks_know(client::topic_info topic);

// Whether the ids were stored before the positions were restored, so that an unchanged id proves nothing.
[[nodiscard]] bool has_restored_ids(const stored_state& stored, const client::topic_info& positions);

struct source_history {
  const client::topic_info& positions;
  std::string written_id; // of the topic in question, as stored with the positions; may be empty
  bool has_positions = false;
};

// For a topic that a source is about to write, and whose id is not stored with its positions, or only among restored ids.
// Returns a doubt, if the source could repeat the topic's records.
// Error: blocked, if the topic was restored to another moment than the positions.
result<std::optional<error>> check_written_topic(const std::string& connector, const source_history& history,
                                                 const client::topic_info& written);

} // namespace pessoa::connect
