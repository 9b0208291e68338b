#include "schema/wire/backup_codec.hpp"

#include "schema/base/joined.hpp"
#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::wire {

namespace {

constexpr unsigned held_topics_max = 1'000'000;

void write_ends(const std::vector<offset>& ends, capnp::List<int64_t>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, ends[i].value());
}

result<std::vector<offset>> read_ends(capnp::List<int64_t>::Reader in) {
  if (in.size() > static_cast<unsigned>(partitions_per_topic_max))
    return error{ec::invalid_argument, "an origin has more ends than a topic has partitions"};
  std::vector<offset> out;
  out.reserve(in.size());
  for (const auto end : in)
    out.emplace_back(end);
  return out;
}

} // namespace

void write_origins(const std::vector<topic_origin>& origins, capnp::List<TopicOrigin>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    write(origins[i].topic, out[i].initTopic());
    write(origins[i].cut, out[i].initCut());
    write_ends(origins[i].ends, out[i].initEnds(static_cast<unsigned>(origins[i].ends.size())));
    write_ends(origins[i].stable_ends,
               out[i].initStableEnds(static_cast<unsigned>(origins[i].stable_ends.size())));
  }
}

void write_topic_ids(const std::vector<topic_id>& ids, capnp::List<Uuid>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    write(ids[i], out[i]);
}

void write_partition_origin(const partition_origin& origin, PartitionOrigin::Builder out) {
  const auto& [object, start, end, last_epoch, writer_epoch, max_time] = origin;
  out.setObject(object);
  out.setStart(start.value());
  out.setEnd(end.value());
  out.setLastEpoch(last_epoch.value());
  out.setWriterEpoch(writer_epoch.value());
  out.setMaxTimeMs(max_time.value());
}

void write_archive_origin(const archive_origin& origin, ArchiveOrigin::Builder out) {
  write(origin.archive, out.initArchive());
  auto list = out.initPartitions(static_cast<unsigned>(origin.partitions.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    write_partition_origin(origin.partitions[i], list[i]);
}

partition_origin read_partition_origin(PartitionOrigin::Reader in) {
  return {in.getObject(),
          offset{in.getStart()},
          offset{in.getEnd()},
          leader_epoch{in.getLastEpoch()},
          leader_epoch{in.getWriterEpoch()},
          timestamp{in.getMaxTimeMs()}};
}

result<archive_origin> read_archive_origin(ArchiveOrigin::Reader in) {
  if (in.getPartitions().size() > static_cast<unsigned>(partitions_per_topic_max))
    return error{ec::invalid_argument, "an origin has more partitions than a topic"};
  archive_origin out{read<archive_id>(in.getArchive()), {}};
  for (const auto partition : in.getPartitions())
    out.partitions.push_back(read_partition_origin(partition));
  return out;
}

result<std::vector<topic_origin>> read_origins(capnp::List<TopicOrigin>::Reader in) {
  if (in.size() > topic_origins_max)
    return error{ec::invalid_argument, joined("a topic has at most ", topic_origins_max, " origins")};
  std::vector<topic_origin> out;
  for (const auto origin : in) {
    PESSOA_TRY(auto ends, read_ends(origin.getEnds()));
    PESSOA_TRY(auto stable_ends, read_ends(origin.getStableEnds()));
    out.push_back({read<topic_id>(origin.getTopic()), read<cut_id>(origin.getCut()), std::move(ends),
                   std::move(stable_ends)});
  }
  return out;
}

result<std::vector<topic_id>> read_topic_ids(capnp::List<Uuid>::Reader in) {
  if (in.size() > held_topics_max)
    return error{ec::invalid_argument, joined("a hold has at most ", held_topics_max, " topics")};
  std::vector<topic_id> out;
  out.reserve(in.size());
  for (const auto id : in)
    out.push_back(read<topic_id>(id));
  return out;
}

result<change_hold_request> read_hold_request(HoldAction action, int64_t hold,
                                              capnp::List<Uuid>::Reader released) {
  if (action > HoldAction::END) return error{ec::invalid_argument, "the action on a hold is unknown"};
  PESSOA_TRY(auto ids, read_topic_ids(released));
  return change_hold_request{static_cast<change_hold_request::action>(action), metadata_index{hold},
                             std::move(ids)};
}

} // namespace pessoa::wire
