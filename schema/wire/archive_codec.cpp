#include "schema/wire/archive_codec.hpp"

#include "schema/base/joined.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::wire {

void write_chain_checks(const std::vector<chain_check>& checks, capnp::List<ChainCheck>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    const auto& [partition, newest, next, end, objects, size, gaps] = checks[i];
    auto key = out[i].initPartition();
    write(partition.topic, key.initTopic());
    key.setPartition(partition.index.value());
    out[i].setNewest(newest);
    out[i].setNext(next);
    out[i].setEnd(end.value());
    out[i].setObjects(objects);
    out[i].setBytes(size);
    auto list = out[i].initGaps(static_cast<unsigned>(gaps.size()));
    for (unsigned k = 0; k < list.size(); ++k) {
      list[k].setFirst(gaps[k].first);
      list[k].setLast(gaps[k].last);
      list[k].setFrom(gaps[k].from.value());
      list[k].setEnd(gaps[k].end.value());
      list[k].setReason(gaps[k].reason.c_str());
    }
  }
}

void write_signs(const std::vector<sign_of_life>& signs, capnp::List<SignOfLife>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    const auto& [cluster, node, nonce, interval, uploaded] = signs[i];
    write(cluster, out[i].initCluster());
    out[i].setNode(node.value());
    out[i].setNonce(nonce);
    out[i].setIntervalMs(std::chrono::duration_cast<std::chrono::milliseconds>(interval).count());
  }
}

result<std::vector<chain_check>> read_chain_checks(capnp::List<ChainCheck>::Reader in) {
  if (in.size() > archived_partitions_max)
    return error{ec::invalid_argument,
                 joined("one call takes at most ", archived_partitions_max, " partitions")};
  std::vector<chain_check> out;
  for (const auto one : in) {
    if (one.getNext() < 0 || one.getNewest() > INT64_MAX / 2 || one.getGaps().size() > chain_gaps_max)
      return error{ec::invalid_argument, "the check of a chain has a value out of range"};
    const auto key = one.getPartition();
    out.push_back({{read<topic_id>(key.getTopic()), partition_id{key.getPartition()}},
                   one.getNewest(),
                   one.getNext(),
                   offset{one.getEnd()},
                   one.getObjects(),
                   one.getBytes()});
    for (const auto gap : one.getGaps())
      out.back().gaps.push_back({gap.getFirst(), gap.getLast(), offset{gap.getFrom()}, offset{gap.getEnd()},
                                 gap.getReason().cStr()});
  }
  return out;
}

std::vector<sign_of_life> read_signs(capnp::List<SignOfLife>::Reader in) {
  std::vector<sign_of_life> out;
  for (const auto one : in)
    out.push_back({read<cluster_id>(one.getCluster()), node_id{one.getNode()}, one.getNonce(),
                   std::chrono::milliseconds{std::clamp<int64_t>(one.getIntervalMs(), 0, INT32_MAX)}});
  return out;
}

} // namespace pessoa::wire
