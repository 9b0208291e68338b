#include "client/worker/write_receipt.hpp"

#include "client/core/chunk_reader.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/rpc/wire_words.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/wire/convert.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace pessoa::client {

namespace {

// A partition that has lost only the commit marker aborts the transaction when it next asks the coordinator.
constexpr duration lost_marker_wait = std::chrono::seconds{12};
constexpr duration lost_marker_pause = std::chrono::milliseconds{100};

// The batch that covers an offset.
struct covering_batch {
  std::vector<uint8_t> data; // empty: the leader's disk no longer has it
  size_t whole_bytes = 0;    // not 0: `data` is a part
  bool is_stable = true;
  std::vector<int64_t> aborted_producers; // whose transactions span the offset
};

result<covering_batch> read_covering(wire::Consumer::FetchResults::Reader in, int64_t offset) {
  covering_batch out;
  if (in.hasError()) {
    auto why = error_of(in.getError());
    if (why.code == ec::offset_out_of_range) return out;
    return why;
  }
  const auto answer = in.getResult();
  const auto data = answer.getBatches();
  out.data.assign(data.begin(), data.end());
  out.whole_bytes = answer.getBatchBytes();
  out.is_stable = answer.getLastStable() > offset;
  for (const auto range : answer.getAborted())
    if (range.getFirst() <= offset && offset < range.getMarker())
      out.aborted_producers.push_back(range.getProducerId());
  return out;
}

kj::Promise<result<covering_batch>> fetch_covering(engine& core, const topic_partition& at, int64_t offset,
                                                   size_t part_at) {
  auto ask = [partition = at.partition, offset,
              part_at](link& to, const known_topic& topic) -> kj::Promise<result<covering_batch>> {
    auto call = to.consumer().fetchRequest();
    auto request = call.initRequest();
    request.setBytesMax(1); // the first batch comes whatever its size
    request.setWaitMs(0);
    request.setWithAborted(true);
    request.setPartAt(static_cast<int64_t>(part_at));
    auto position = request.initPosition();
    wire::write(topic.id, position.initTopic());
    position.setPartition(partition);
    position.setOffset(offset);
    return call.send().then(
        [offset](capnp::Response<wire::Consumer::FetchResults>&& in) { return read_covering(in, offset); });
  };
  return core.ask_leader<covering_batch>("reading a record of " + to_string(at), link_role::consume, at, ask);
}

routine<covering_batch> fetch_whole(cluster_access& cluster, topic_partition at, int64_t offset) {
  for (std::vector<uint8_t> parts;;) {
    const auto ask = [at, offset, part_at = parts.size()](engine& core) {
      return fetch_covering(core, at, offset, part_at);
    };
    PESSOA_AWAIT_TRY(auto batch, cluster.call<covering_batch>(ask));
    if (batch.whole_bytes == 0 || batch.data.empty()) co_return batch;
    parts.insert(parts.end(), batch.data.begin(), batch.data.end());
    if (parts.size() < batch.whole_bytes) continue;
    batch.data = std::move(parts);
    co_return batch;
  }
}

result<write_fate> judge_covering(covering_batch batch, const topic_partition& at,
                                  const write_receipt& receipt) {
  if (batch.data.empty()) return write_fate::removed;
  PESSOA_TRY(const auto header, parse_batch_header(batch.data));
  // A fetch skips the gaps that compaction leaves, and then the next batch is usually the commit marker.
  if (header.base_offset.value() > receipt.offset) return write_fate::removed;
  if (header.control()) return write_fate::lost;
  for (const auto producer : batch.aborted_producers)
    if (header.record_count > 0 && producer == header.producer.value()) return write_fate::lost;
  chunk_reader reader{{at, 0, receipt.offset, receipt.offset, bytes::take(std::move(batch.data))}};
  std::vector<received> found;
  std::vector<std::shared_ptr<const void>> owners;
  PESSOA_CHECK(reader.read(1, found, owners));
  if (found.empty() || found.front().offset != receipt.offset) return write_fate::removed;
  return found.front().timestamp_ms == receipt.timestamp_ms ? write_fate::kept : write_fate::lost;
}

} // namespace

// A leader refuses a write that names another epoch than its own, so the metadata cannot be older than the record.
write_receipt receipt_of(engine& core, const std::string& topic, const delivery& stored) {
  const auto* known = core.metadata().topic(topic);
  const auto index = static_cast<size_t>(stored.partition);
  const bool is_known = known != nullptr && index < known->info.partitions.size();
  return {stored.offset, is_known ? known->info.partitions[index].epoch : -1, stored.timestamp_ms};
}

routine<write_fate> check_write(cluster_access& cluster, topic_partition at, write_receipt receipt) {
  const auto ask_end = [at](engine& core) { return find_places(core, {{at, at_end{}}}); };
  PESSOA_AWAIT_TRY(const auto ends, cluster.call<std::vector<place_found>>(ask_end));
  const reader_position behind{.offset = receipt.offset + 1, .epoch = receipt.epoch};
  partition_state log{.end = ends.front().offset.value_or(0)};
  // A leader would refuse a later epoch than its own, as older disks can leave behind, for ever. Only this needs the right to read.
  if (log.end >= behind.offset && behind.epoch < ends.front().epoch) {
    const auto ask_truncation = [at, receipt](engine& core) {
      return find_truncation(core, at, receipt.offset + 1, receipt.epoch);
    };
    PESSOA_AWAIT_TRY(log.epoch_end, cluster.call<std::optional<int64_t>>(ask_truncation));
  }
  if (check_position(behind, log).is == position_fate::truncated) co_return write_fate::lost;
  for (const auto until = cluster.now() + lost_marker_wait;;) {
    PESSOA_AWAIT_TRY(auto batch, fetch_whole(cluster, at, receipt.offset));
    if (batch.is_stable || cluster.now() >= until) co_return judge_covering(std::move(batch), at, receipt);
    PESSOA_AWAIT_CHECK(cluster.sleep(lost_marker_pause));
  }
}

} // namespace pessoa::client
