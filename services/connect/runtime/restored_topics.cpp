#include "services/connect/runtime/restored_topics.hpp"

#include "client/worker/first_topic_id.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/runtime/definition.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using client::end_in;

bool is_from_bucket(const client::topic_info& topic) {
  return !topic.origins.empty() && topic.origins.front().id == topic.id;
}

} // namespace

const std::string& sink_partition::topic_id_at(int64_t offset) const {
  return client::first_topic_id(topic, index, offset);
}

int64_t next_id_change(const sink_partition& partition, int64_t from) {
  auto next = INT64_MAX;
  for (const auto& origin : partition.topic.origins)
    if (const auto end = end_in(origin.ends, partition.index); end > from) next = std::min(next, end);
  return next;
}

result<std::optional<int64_t>> find_former_offset(const sink_partition& partition,
                                                  const std::map<std::string, int64_t>& stored,
                                                  const offset_remedy& remedy) {
  const auto& topic = partition.topic;
  const offset_finder stored_for = [&stored](const std::string& id) {
    const auto found = stored.find(id);
    return result<std::optional<int64_t>>{found == stored.end() ? std::nullopt
                                                                : std::optional{found->second}};
  };
  for (const auto& [id, offset] : stored)
    if (!topic.origins.empty() && !descends_from(topic, id))
      return blocked(joined("topic ", topic.name,
                            " was restored, and the destination has records of it under the id ", id,
                            ", which is none of its origins, as after another restore"),
                     "undo those records, or accept them; then delete the offsets of that id");
  return find_origin_offset(partition, stored_for, remedy);
}

result<std::optional<int64_t>> find_origin_offset(const sink_partition& partition,
                                                  const offset_finder& stored_for,
                                                  const offset_remedy& remedy) {
  for (const auto& origin : partition.topic.origins) {
    PESSOA_TRY(const auto stored, stored_for(origin.id));
    if (!stored) continue;
    const auto verdict = client::check_position({origin.id, *stored}, {&partition.topic, partition.index});
    if (verdict.is == client::position_fate::unpromoted)
      return blocked("the destination has records from the source of the mirror " + partition.topic.name
                         + ", which is not promoted yet",
                     "run the sink on the source until 'pessoa mirror promote'");
    if (verdict.is != client::position_fate::ahead_of_restore) return stored;
    const auto* copy = partition.topic.mirror             ? "mirror"
                       : partition.topic.id == origin.cut ? "bucket"
                                                          : "backup";
    return blocked(joined("the destination is ahead of the restored cluster: it has topic ",
                          partition.topic.name, ", partition ", partition.index, " up to offset ", *stored,
                          ", and the ", copy, " up to ", verdict.from),
                   remedy(origin.id, verdict.from));
  }
  return std::optional<int64_t>{};
}

client::topic_info as_sinks_know(client::topic_info topic) {
  auto* later_id = &topic.id;
  for (auto& origin : topic.origins) {
    if (*later_id == origin.id) *later_id = origin.cut;
    later_id = &origin.id;
  }
  return topic;
}

bool has_restored_ids(const stored_state& stored, const client::topic_info& positions) {
  return !positions.origins.empty()
         && stored.written_offset < end_in(positions.origins.front().ends, stored.written_partition);
}

result<std::optional<error>> check_written_topic(const std::string& connector, const source_history& history,
                                                 const client::topic_info& written) {
  using doubt = std::optional<error>;
  const auto& [positions, written_id, has_positions] = history;
  if (written_id == written.id && !is_from_bucket(written))
    return doubt{blocked("the positions were restored without topic " + written.name
                             + ", so the source may repeat what that has",
                         "to avoid that, first delete the topic and restore it from the same backup")};
  if (written.restore_source == 0) return doubt{};
  if (!has_positions)
    return doubt{
        blocked("topic " + written.name
                    + " was restored, and the source has no positions, so it may repeat what the topic has",
                "delete topic " + state_topic_of(connector) + " and restore it from the same backup")};
  const bool both_have_cuts = !positions.origins.empty() && !written.origins.empty();
  const bool is_known = !written_id.empty();
  const bool differs = both_have_cuts ? positions.origins.front().cut != written.origins.front().cut
                                            || (is_known && !descends_from(written, written_id))
                                      : is_known && positions.restore_source == 0;
  if (!differs) return doubt{};
  if (written.mirror || positions.mirror)
    return blocked("topics " + positions.name + " and " + written.name
                       + " were not promoted by one 'pessoa mirror promote' without --force, so records "
                         "could be lost or doubled",
                   "start over with: " + reset_command(connector));
  if (is_from_bucket(written))
    return blocked("topic " + written.name + " was restored from a bucket, and " + positions.name
                       + " from a backup of another moment, so records would be lost or doubled",
                   "start over with: " + reset_command(connector));
  return blocked("topics " + positions.name + " and " + written.name
                     + " were not restored to the same moment, so records would be lost or doubled",
                 "delete both and restore them from one backup, or start over with: "
                     + reset_command(connector));
}

} // namespace pessoa::connect
