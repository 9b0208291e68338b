#include "client/backup_access.hpp"

#include "client/call_admin.hpp"
#include "client/rpc/group_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/batch/marker.hpp"
#include "schema/limits.hpp"
#include "schema/wire/access_codec.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::client {

namespace {

using batch_bytes = std::vector<uint8_t>;

error replaced(const std::string& name) {
  error out{ec::not_found, "topic " + name + " was deleted and created again meanwhile"};
  out.hint = "run the command again";
  return out;
}

struct batch_read {
  topic_id topic;
  int32_t partition = 0;
  int64_t from = 0;
  uint32_t bytes_max = 0;
  batch_bytes data = {};
  std::vector<aborted_range> aborted = {};
};

// A fetch leaves out the gaps before its first record.
bool lacks_records(byte_view batches, int64_t from) {
  for (offset next{from}; !batches.empty();) {
    const auto header = parse_batch_header(batches);
    if (!header || header->size() > batches.size()) break;
    if (header->base_offset > next || header->record_count <= header->last_offset_delta) return true;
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
      const auto gap = make_gap(header->base_offset, header->base_offset + 1, header->epoch);
      out.insert(out.end(), gap.begin(), gap.end());
      continue;
    }
    out.insert(out.end(), batch.begin(), batch.end());
    if (header->transactional()) detach_from_transaction(std::span{out}.last(batch.size()));
  }
  out.insert(out.end(), batches.begin(), batches.end());
  return out;
}

// A batch that is larger than a reply comes in parts.
kj::Promise<result<batch_read>> fetch_parts(link& at, const std::shared_ptr<batch_read>& read) {
  auto call = at.consumer().fetchRequest();
  auto request = call.initRequest();
  auto position = request.initPosition();
  wire::write(read->topic, position.initTopic());
  position.setPartition(read->partition);
  position.setOffset(read->from);
  request.setBytesMax(read->bytes_max);
  request.setCommitted(true);
  request.setPartAt(static_cast<int64_t>(read->data.size()));
  return call.send().then(
      [&at, read](capnp::Response<wire::Consumer::FetchResults>&& r) -> kj::Promise<result<batch_read>> {
        if (r.hasError()) return result<batch_read>{error_of(r.getError())};
        const auto part = r.getResult().getBatches();
        const size_t whole = r.getResult().getBatchBytes();
        if (part.size() == 0)
          return result<batch_read>{ec::leader_not_available, "the leader has not confirmed its end yet"};
        if (whole > message_bytes_max)
          return result<batch_read>{ec::malformed_message, "the node sent parts that do not form a batch"};
        if (whole == 0) read->data.clear();
        read->data.reserve(whole);
        read->data.insert(read->data.end(), part.begin(), part.end());
        if (read->data.size() < whole) return fetch_parts(at, read);
        for (const auto in : r.getResult().getAborted())
          read->aborted.push_back(
              {producer_id{in.getProducerId()}, offset{in.getFirst()}, offset{in.getMarker()}});
        return result<batch_read>{std::move(*read)};
      });
}

kj::Promise<result<bool>> send_batches(link& at, const partition_key& to, const bytes& batches,
                                       metadata_index at_least) {
  if (at.admin_refused()) return result<bool>{*at.admin_refused()};
  auto call = at.admin().restoreBatchesRequest();
  wire::write(to.topic, call.initTopic());
  call.setPartition(to.index.value());
  call.setBatches(kj::arrayPtr(batches.data(), batches.size()));
  call.setAtLeast(at_least.value());
  return call.send().then([](capnp::Response<wire::Admin::RestoreBatchesResults>&& r) -> result<bool> {
    if (r.hasError()) return error_of(r.getError());
    return true;
  });
}

void see_change(engine& core, int64_t index) {
  core.metadata().at_least(metadata_index{index});
  core.refresh(true);
}

} // namespace

result<std::vector<int64_t>> backup_access::offsets(const std::vector<partition_ref>& partitions,
                                                    log_bound bound) const {
  using found = result<std::vector<int64_t>>;
  const auto place = bound == log_bound::start ? place_to_find{at_start{}} : place_to_find{at_end{}};
  std::vector<place_question> asked;
  std::map<std::string, std::string> ids;
  for (const auto& [topic, index] : partitions) {
    asked.push_back({{topic->name, index}, place, bound == log_bound::last_stable});
    ids.emplace(topic->name, topic->id);
  }
  return cluster_.internals()->wait<std::vector<int64_t>>([asked, ids](engine& core) {
    return find_places(core, asked)
        .then([&core, ids](const result<std::vector<place_found>>& places) -> found {
          PESSOA_CHECK(places);
          // The questions went by name, and the metadata never goes back.
          for (const auto& [name, id] : ids) {
            const auto* known = core.metadata().topic(name);
            if (known == nullptr)
              return error{ec::unknown_topic, "topic " + name + " does not exist any more"};
            if (known->info.id != id) return replaced(name);
          }
          std::vector<int64_t> out;
          for (const auto& one : *places)
            out.push_back(one.offset.value_or(0));
          return out;
        });
  });
}

result<committed_batches> backup_access::read(const topic_info& topic, int32_t partition, int64_t from,
                                              uint32_t bytes_max) const {
  auto ask = [id = topic.id, partition, from,
              bytes_max](link& at, const known_topic& known) -> kj::Promise<result<batch_read>> {
    if (known.info.id != id) return result<batch_read>{replaced(known.info.name)};
    return fetch_parts(at, std::make_shared<batch_read>(batch_read{known.id, partition, from, bytes_max}));
  };
  auto fetch = [ask, at = topic_partition{topic.name, partition}](engine& core) {
    return core.ask_leader<batch_read>("reading " + to_string(at), link_role::consume, at, ask);
  };
  PESSOA_TRY(auto got, cluster_.internals()->wait<batch_read>(fetch));
  const bool compacted = lacks_records(got.data, from);
  const auto committed = pessoa::without_aborted(bytes::take(std::move(got.data)), got.aborted);
  return committed_batches{without_transactions(committed), compacted};
}

result<access_changed> backup_access::export_access() const {
  return call_admin<access_changed>(
      *cluster_.internals(), "reading users and rules", engine::repeat::always,
      [](wire::Admin::Client& to) { return to.exportAccessRequest(); },
      [](engine& /*core*/, auto& answer) -> result<access_changed> {
        PESSOA_TRY(auto all, wire::read_access_change(answer.getAll()));
        return all;
      });
}

result<topic_info> backup_access::begin_restore(const new_topic& topic, uint64_t source) const {
  return call_admin<topic_info>(
      *cluster_.internals(), "creating topic " + topic.name, engine::repeat::always,
      [topic, source](wire::Admin::Client& to) {
        auto out = to.beginRestoreRequest();
        out.setSource(source);
        auto request = out.initRequest();
        request.setName(text(topic.name));
        request.setPartitions(topic.partitions.value_or(-1));
        request.setReplicas(static_cast<int16_t>(topic.replicas.value_or(-1)));
        write_config(topic.config, request.initConfig(static_cast<capnp::uint>(topic.config.size())));
        return out;
      },
      [](engine& core, auto& answer) {
        see_change(core, answer.getIndex());
        return read_topic(answer.getTopic()).info;
      });
}

result<void> backup_access::restore_batches(const topic_info& topic, int32_t partition, bytes batches) const {
  PESSOA_CHECK(cluster_.internals()->wait<bool>(
      [id = topic.id, at = topic_partition{topic.name, partition}, batches](engine& core) {
        auto ask = [id, at, batches, &core](link& to, const known_topic& known) -> kj::Promise<result<bool>> {
          if (known.info.id != id) return result<bool>{replaced(at.topic)};
          return send_batches(to, {known.id, partition_id{at.partition}}, batches, core.metadata().index());
        };
        return core.ask_leader<bool>("restoring " + to_string(at), link_role::control, at, ask);
      }));
  return {};
}

result<void> backup_access::finish_restore(const topic_info& topic) const {
  PESSOA_CHECK(call_admin<bool>(
      *cluster_.internals(), "finishing the restore of topic " + topic.name, engine::repeat::always,
      [name = topic.name, source = topic.restore_source](wire::Admin::Client& to) {
        auto out = to.finishRestoreRequest();
        out.setName(text(name));
        out.setSource(source);
        return out;
      },
      [](engine& core, auto& answer) {
        see_change(core, answer.getIndex());
        return true;
      }));
  return {};
}

result<void> backup_access::restore_group(const std::string& group,
                                          const std::vector<group_offset>& offsets) const {
  std::vector<sought_offset> wanted;
  for (const auto& [at, committed, metadata] : offsets)
    wanted.push_back({at, committed, metadata});
  PESSOA_CHECK(cluster_.internals()->wait<bool>(
      [group, wanted](engine& core) { return seek_group(core, group, wanted); }));
  return {};
}

} // namespace pessoa::client
