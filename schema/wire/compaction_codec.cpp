#include "schema/wire/compaction_codec.hpp"

#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::wire {

void write_compaction_requested(const compaction_requested& record, CompactionRequested::Builder out) {
  write(record.topic, out.initTopic());
  out.setNumber(record.request.number());
  const auto& targets = record.request.targets();
  auto list = out.initTargets(static_cast<unsigned>(targets.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setStart(targets[i].start.value());
    list[i].setEnd(targets[i].end.value());
  }
}

result<compaction_requested> read_compaction_requested(CompactionRequested::Reader in) {
  const error invalid{ec::invalid_argument, "a request for compaction is out of range"};
  if (in.getNumber() < 1 || in.getTargets().size() > static_cast<size_t>(partitions_per_topic_max))
    return invalid;
  std::vector<compaction_target> targets;
  for (const auto each : in.getTargets()) {
    if (each.getStart() < 0 || each.getStart() > each.getEnd()) return invalid;
    targets.push_back({offset{each.getStart()}, offset{each.getEnd()}});
  }
  return compaction_requested{read<topic_id>(in.getTopic()), {in.getNumber(), std::move(targets)}};
}

void write_compaction_progress(const compaction_progress& progress, CompactionProgress::Builder out) {
  auto remnants = out.initRemnants(static_cast<unsigned>(progress.remnants.size()));
  for (unsigned i = 0; i < remnants.size(); ++i) {
    const auto& [state, kind, message, remedy] = progress.remnants[i];
    remnants[i].setOutlook(static_cast<Remnant::Outlook>(state));
    remnants[i].setKind(kind.c_str());
    remnants[i].setMessage(message.c_str());
    remnants[i].setRemedy(remedy.c_str());
  }
  auto tombstones = out.initTombstones(static_cast<unsigned>(progress.tombstones_end.size()));
  for (unsigned next = 0; const auto& [partition, end] : progress.tombstones_end) {
    tombstones[next].setPartition(partition.value());
    tombstones[next++].setEnd(end.value());
  }
}

compaction_progress read_compaction_progress(CompactionProgress::Reader in) {
  compaction_progress out;
  for (const auto each : in.getRemnants())
    out.remnants.push_back(
        {static_cast<remnant::outlook>(std::min(each.getOutlook(), Remnant::Outlook::STAYING)),
         each.getKind().cStr(), each.getMessage().cStr(), each.getRemedy().cStr()});
  for (const auto each : in.getTombstones())
    out.tombstones_end[partition_id{each.getPartition()}] = offset{each.getEnd()};
  return out;
}

} // namespace pessoa::wire
