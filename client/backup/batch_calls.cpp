#include "client/backup/batch_calls.hpp"

#include "client/rpc/admin_request.hpp"
#include "client/rpc/consumer_engine.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::client {

namespace {

using batch_bytes = std::vector<uint8_t>;

struct batch_read {
  topic_id topic;
  int32_t partition = 0;
  int64_t from = 0;
  uint32_t bytes_max = 0;
  bool passes_open = false; // reads beyond the last stable offset
  batch_bytes data = {};
  std::vector<aborted_range> aborted = {};
  deletion_marks marks = {};
};

// A fetch leaves out the gaps before its first record.
bool any_lacks_records(byte_view batches, int64_t from) {
  for (offset next{from}; !batches.empty();) {
    const auto header = parse_batch_header(batches);
    if (!header || header->size() > batches.size()) break;
    if (lacks_records(*header, next)) return true;
    next = header->next_offset();
    batches = batches.subspan(header->size());
  }
  return false;
}

// A backup holds no transactions: markers become gaps, and committed batches plain ones.
batch_bytes without_transactions(byte_view batches) {
  batch_bytes out;
  out.reserve(batches.size());
  while (!batches.empty()) {
    const auto header = parse_batch_header(batches);
    // The caller reports a damaged batch, which must not get a new checksum.
    if (!header || header->size() > batches.size()) break;
    const auto batch = batches.first(header->size());
    if (header->transactional() && !batch_crc_matches(batch)) break;
    batches = batches.subspan(batch.size());
    if (header->control()) {
      const auto gap = make_lossless_gap(header->base_offset, header->base_offset + 1, header->epoch);
      out.insert(out.end(), gap.begin(), gap.end());
      continue;
    }
    out.insert(out.end(), batch.begin(), batch.end());
    if (header->transactional()) detach_from_transaction(std::span{out}.last(batch.size()));
  }
  out.insert(out.end(), batches.begin(), batches.end());
  return out;
}

// A batch that is larger than a reply comes in parts. If the node has to download it again, the parts so far go into
// `kept`, for the next attempt.
kj::Promise<result<batch_read>> fetch_parts(link& at, const std::shared_ptr<batch_read>& read,
                                            const std::shared_ptr<batch_bytes>& kept) {
  auto call = at.consumer().fetchRequest();
  auto request = call.initRequest();
  auto position = request.initPosition();
  wire::write(read->topic, position.initTopic());
  position.setPartition(read->partition);
  position.setOffset(read->from);
  request.setBytesMax(read->bytes_max);
  request.setCommitted(!read->passes_open);
  request.setWithAborted(true);
  request.setPartAt(static_cast<int64_t>(read->data.size()));
  return call.send().then(
      [&at, read,
       kept](capnp::Response<wire::Consumer::FetchResults>&& r) -> kj::Promise<result<batch_read>> {
        if (r.hasError()) return result<batch_read>{error_of(r.getError())};
        const auto part = r.getResult().getBatches();
        const size_t whole = r.getResult().getBatchBytes();
        if (r.getResult().getDownloading()) {
          *kept = std::move(read->data);
          return result<batch_read>{ec::leader_not_available,
                                    "the records at offset " + std::to_string(read->from)
                                        + " have not come from the bucket yet; 'pessoa bucket' tells more"};
        }
        if (part.size() == 0)
          return result<batch_read>{ec::leader_not_available, "the leader has not confirmed its end yet"};
        if (whole > message_bytes_max)
          return result<batch_read>{ec::malformed_message, "the node sent parts that do not form a batch"};
        if (whole == 0) read->data.clear();
        read->data.reserve(whole);
        read->data.insert(read->data.end(), part.begin(), part.end());
        if (read->data.size() < whole) return fetch_parts(at, read, kept);
        for (const auto in : r.getResult().getAborted())
          read->aborted.push_back(
              {producer_id{in.getProducerId()}, offset{in.getFirst()}, offset{in.getMarker()}});
        read->marks = marks_of(r.getResult());
        return result<batch_read>{std::move(*read)};
      });
}

// An id that is none becomes the nil id, which the node refuses.
void write_origin(const topic_origin& origin, wire::TopicOrigin::Builder out) {
  wire::write_uuid(parse_uuid(origin.id).value_or(topic_id::bytes_type{}), out.initTopic());
  wire::write_uuid(parse_uuid(origin.cut).value_or(cut_id::bytes_type{}), out.initCut());
  out.setEnds(kj::arrayPtr(origin.ends.data(), origin.ends.size()));
  out.setStableEnds(kj::arrayPtr(origin.stable_ends.data(), origin.stable_ends.size()));
}

} // namespace

error topic_replaced(const std::string& name) {
  error out{ec::not_found, "topic " + name + " was deleted and created again meanwhile"};
  out.hint = "run the command again";
  return out;
}

kj::Promise<result<fetched_batches>> fetch_batches(engine& core, const topic_info& topic, int32_t partition,
                                                   int64_t from, uint32_t bytes_max,
                                                   const std::vector<aborted_range>& open) {
  auto ask = [id = topic.id, partition, from, bytes_max, passes_open = !open.empty(),
              kept = std::make_shared<batch_bytes>()](
                 link& at, const known_topic& known) -> kj::Promise<result<batch_read>> {
    if (known.info.id != id) return result<batch_read>{topic_replaced(known.info.name)};
    return fetch_parts(at,
                       std::make_shared<batch_read>(batch_read{known.id, partition, from, bytes_max,
                                                               passes_open, std::exchange(*kept, {})}),
                       kept);
  };
  const topic_partition at{topic.name, partition};
  return core.ask_leader<batch_read>("reading " + to_string(at), link_role::consume, at, ask)
      .then([open](result<batch_read> got) -> result<fetched_batches> {
        PESSOA_CHECK(got);
        got->aborted.insert(got->aborted.end(), open.begin(), open.end());
        return fetched_batches{std::move(got->data), std::move(got->aborted), got->marks};
      });
}

committed_batches committed_part(fetched_batches fetched, int64_t from) {
  const bool compacted = any_lacks_records(fetched.data, from);
  const auto committed = pessoa::without_aborted(bytes::take(std::move(fetched.data)), fetched.left_out);
  return {without_transactions(committed), compacted, fetched.marks};
}

void see_change(engine& core, int64_t index) {
  core.metadata().at_least(metadata_index{index});
  core.refresh(true);
}

kj::Promise<result<topic_info>> begin_restore(engine& core, const new_topic& topic, uint64_t source,
                                              const std::vector<topic_origin>& origins, bool mirror) {
  auto build = [topic, source, origins, mirror](wire::Admin::Client& to) {
    auto out = to.beginRestoreRequest();
    out.setSource(source);
    out.setMirror(mirror);
    auto list = out.initOrigins(static_cast<capnp::uint>(origins.size()));
    for (capnp::uint i = 0; i < list.size(); ++i)
      write_origin(origins[i], list[i]);
    auto request = out.initRequest();
    request.setName(text(topic.name));
    request.setPartitions(topic.partitions.value_or(-1));
    request.setReplicas(static_cast<int16_t>(topic.replicas.value_or(-1)));
    write_config(topic.config, request.initConfig(static_cast<capnp::uint>(topic.config.size())));
    return out;
  };
  return core.ask<topic_info>("creating topic " + topic.name, engine::repeat::always,
                              [build, &core](link& at) {
                                return request_admin<topic_info>(at, build, [&core](auto& answer) {
                                  see_change(core, answer.getIndex());
                                  return read_topic(answer.getTopic()).info;
                                });
                              });
}

kj::Promise<result<bool>> restore_batches(engine& core, const topic_info& topic, int32_t partition,
                                          const bytes& batches) {
  auto ask = [id = topic.id, partition, batches,
              &core](link& at, const known_topic& known) -> kj::Promise<result<bool>> {
    if (known.info.id != id) return result<bool>{topic_replaced(known.info.name)};
    const auto build = [&](wire::Admin::Client& to) {
      auto out = to.restoreBatchesRequest();
      wire::write(known.id, out.initTopic());
      out.setPartition(partition);
      out.setBatches(kj::arrayPtr(batches.data(), batches.size()));
      out.setAtLeast(core.metadata().index().value());
      return out;
    };
    return request_admin<bool>(at, build, [](auto& /*answer*/) { return true; });
  };
  const topic_partition at{topic.name, partition};
  return core.ask_leader<bool>("restoring " + to_string(at), link_role::control, at, ask);
}

kj::Promise<result<bool>> finish_restore(engine& core, const topic_info& topic) {
  auto build = [name = topic.name, source = topic.restore_source](wire::Admin::Client& to) {
    auto out = to.finishRestoreRequest();
    out.setName(text(name));
    out.setSource(source);
    return out;
  };
  return core.ask<bool>("finishing the restore of topic " + topic.name, engine::repeat::always,
                        [build, &core](link& at) {
                          return request_admin<bool>(at, build, [&core](auto& answer) {
                            see_change(core, answer.getIndex());
                            return true;
                          });
                        });
}

} // namespace pessoa::client
