#include "node/rpc/requests.hpp"

#include "schema/batch/record_batch.hpp"
#include "schema/index_errors.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "schema/wire/convert.hpp"

#include <capnp/any.h>

#include <algorithm>

namespace pessoa::node {

namespace {

constexpr size_t client_id_bytes_max = 249;
constexpr unsigned settings_max = 100; // of one topic; there are far fewer keys

template <class Request>
produce_target read_target(Request in) {
  produce_target to;
  to.topic = wire::read<topic_id>(in.getTopic());
  to.partition = partition_id{in.getPartition()};
  to.acks = in.getAcks();
  to.timeout_ms = in.getTimeoutMs();
  to.at_least = metadata_index{in.getAtLeast()};
  return to;
}

byte_view view_of(capnp::Data::Reader in) { return {in.begin(), in.size()}; }

// A list of empty entries takes no bytes in the message but memory here, so it may claim any number. (The sum
// over the message does not help: parts that are pointed to twice count twice.)
template <class List>
result<void> check_entries(List list) {
  if (list.size() == 0) return {};
  capnp::AnyStruct::Reader first{list[0]};
  if (first.getDataSection().size() > 0 || first.getPointerSection().size() > 0) return {};
  return error{ec::malformed_message, "a list claims " + std::to_string(list.size())
                                          + " entries, of which none has a byte in the message"};
}

result<record_view> read_record(wire::Record::Reader in, timestamp now) {
  record_view view;
  view.time = in.getTimestamp() < 0 ? now : timestamp{in.getTimestamp()};
  if (auto key = in.getKey(); key.isSome()) view.key = view_of(key.getSome());
  if (auto value = in.getValue(); value.isSome()) view.value = view_of(value.getSome());
  auto headers = in.getHeaders();
  if (headers.size() > headers_per_record_max)
    return error{ec::message_too_large, "a record has " + std::to_string(headers.size())
                                            + " headers, at most " + std::to_string(headers_per_record_max)
                                            + " are allowed"};
  PESSOA_CHECK(check_entries(headers));
  for (auto header : headers) {
    header_view out{{header.getKey().cStr(), header.getKey().size()}, std::nullopt};
    if (auto value = header.getValue(); value.isSome()) out.value = view_of(value.getSome());
    view.headers.push_back(out);
  }
  return view;
}

result<batch_identity> read_identity(wire::ProduceRecordsRequest::Reader in, producer_id own_id) {
  auto sequence = in.getSequence();
  producer_id named{in.getProducerId()};
  if (sequence < -1 || named < no_producer)
    return error{ec::invalid_argument, "sequence and producerId must be 0 or more, or -1 for none"};
  if (sequence == -1) {
    if (named == no_producer) return batch_identity{};
    return error{ec::invalid_argument, "producerId has no effect without a sequence: set both"};
  }
  if (named == no_producer && own_id == no_producer)
    return error{ec::invalid_argument,
                 "a sequence needs a producer id: call producer(idempotent = true), or set producerId"};
  if (in.getAcks() != -1)
    return error{ec::invalid_required_acks,
                 "a sequence needs acks -1: otherwise the next leader may not have the earlier records"};
  return batch_identity{named != no_producer ? named : own_id, producer_epoch{0}, sequence};
}

// `key`, if given, is that of all records.
result<std::vector<uint8_t>> build_batch(capnp::List<wire::Record>::Reader records, timestamp now,
                                         const batch_identity& producer, std::optional<byte_view> key = {}) {
  if (records.size() == 0) return error{ec::invalid_argument, "no record was sent"};
  if (records.size() > static_cast<size_t>(batch_builder::records_max))
    return error{ec::message_too_large, std::to_string(records.size()) + " records were sent, at most "
                                            + std::to_string(batch_builder::records_max) + " make one batch"};
  PESSOA_CHECK(check_entries(records));
  batch_builder builder;
  for (auto record : records) {
    PESSOA_TRY(auto view, read_record(record, now));
    if (key) view.key = key;
    if (builder.size() + batch_builder::upper_bound(view) > message_bytes_max)
      return error{ec::message_too_large,
                   "the records make a batch above " + std::to_string(message_bytes_max) + " bytes"};
    builder.add(view);
  }
  return builder.finish(producer);
}

template <class Request>
result<fetch_request> read_fetch_range(Request in) {
  auto position = in.getPosition();
  if (position.getLineage() != 0)
    return error{ec::unsupported_version,
                 "the position belongs to a partition lineage this node cannot read"};
  fetch_request out;
  out.topic = wire::read<topic_id>(position.getTopic());
  out.partition = partition_id{position.getPartition()};
  out.from = offset{position.getOffset()};
  out.epoch_before = leader_epoch{position.getEpoch()};
  out.detects_truncation = in.getDetectTruncation();
  out.bytes_max = std::min<size_t>(in.getBytesMax(), fetch_bytes_max);
  out.wait_ms = in.getWaitMs();
  return out;
}

} // namespace

result<std::map<std::string, std::string>> read_settings(capnp::List<wire::Setting>::Reader in) {
  if (in.size() > settings_max)
    return error{ec::invalid_config, std::to_string(in.size()) + " settings were sent, more than "
                                         + std::to_string(settings_max)};
  std::map<std::string, std::string> settings;
  for (auto setting : in)
    settings[text_of(setting.getKey())] = text_of(setting.getValue());
  return settings;
}

capnp::ReaderOptions rpc_reader_options() {
  capnp::ReaderOptions out;
  out.traversalLimitInWords = rpc_reads_bytes_max / sizeof(capnp::word);
  out.nestingLimit = 16;
  return out;
}
static_assert(rpc_reads_bytes_max >= rpc_request_bytes_max, "the filter's largest message can be read");

result<hello> read_hello(wire::Hello::Reader in) {
  if (in.getProtocol() == 0) return error{ec::unsupported_version, "protocol 0 does not exist"};
  auto client = in.getClientId();
  if (client.size() > client_id_bytes_max)
    return error{ec::invalid_argument, "the client id has more than 249 bytes"};
  const auto credentials = in.getCredentials();
  if (!credentials.isNone() && !credentials.isPassword() && !credentials.isSasl() && !credentials.isToken())
    return error{
        ec::denied,
        "this node does not support such credentials: log in with a password, a token or a certificate"};
  hello out;
  out.client_id = text_of(client);
  out.follows_leaders = in.getFollowsLeaders();
  out.relayed = in.getRelayed();
  if (auto pinned = wire::read<cluster_id>(in.getClusterId()); !pinned.is_nil()) out.cluster = pinned;
  return out;
}

result<metadata_request> read_metadata_request(wire::MetadataRequest::Reader in) {
  constexpr size_t entry_bytes_min = 64; // of an answer to one name
  metadata_request out;
  out.all = in.getAll();
  out.create = in.getCreate() && !out.all;
  out.at_least = metadata_index{in.getAtLeast()};
  out.timeout_ms = in.getTimeoutMs();
  out.in_parts = in.getInParts() && out.all;
  if (in.hasAfter()) out.after = wire::read<topic_id>(in.getAfter());
  if (out.all) return out;
  size_t bytes = 0;
  for (auto name : in.getTopics()) {
    bytes += entry_bytes_min + name.size();
    if (bytes > rpc_message_bytes_max)
      return error{ec::message_too_large, "the metadata asked for takes more than "
                                              + std::to_string(rpc_message_bytes_max)
                                              + " bytes: ask for fewer topics at a time"};
    out.topics.push_back(text_of(name));
  }
  return out;
}

peer::write_origin read_origin(wire::Origin::Reader in) {
  return {text_of(in.getPrincipal()), text_of(in.getHost())};
}

void write_origin(const peer::write_origin& origin, wire::Origin::Builder out) {
  out.setPrincipal(capnp::Text::Reader{origin.principal.c_str(), origin.principal.size()});
  out.setHost(capnp::Text::Reader{origin.host.c_str(), origin.host.size()});
}

produce_request read_produce_request(wire::ProduceRequest::Reader in) {
  auto to = read_target(in);
  if (in.getEpoch() >= 0) to.epoch = leader_epoch{in.getEpoch()};
  return produce_request{to, view_of(in.getBatch())};
}

static result<void> check_request_count(size_t count) {
  if (count > 0 && count <= rpc_requests_per_call_max) return {};
  return error{ec::invalid_argument, "a call takes 1 to " + std::to_string(rpc_requests_per_call_max)
                                         + " requests, and this one has " + std::to_string(count)};
}

result<std::vector<produce_request>> read_produce_requests(capnp::List<wire::ProduceRequest>::Reader in) {
  PESSOA_CHECK(check_request_count(in.size()));
  std::vector<produce_request> out;
  size_t bytes = 0;
  for (auto request : in) {
    bytes += out.emplace_back(read_produce_request(request)).batch.size();
    if (bytes > rpc_message_bytes_max)
      return error{ec::message_too_large, "the batches of one produceMany have more than "
                                              + std::to_string(rpc_message_bytes_max)
                                              + " bytes: send large ones with produce"};
  }
  return out;
}

result<std::vector<fetch_request>> read_fetch_requests(capnp::List<wire::FetchRequest>::Reader in) {
  PESSOA_CHECK(check_request_count(in.size()));
  std::vector<fetch_request> out;
  for (auto request : in) {
    PESSOA_TRY(auto one, read_fetch_request(request));
    out.push_back(one);
  }
  return out;
}

result<produce_records_request> read_produce_records_request(wire::ProduceRecordsRequest::Reader in,
                                                             timestamp now, producer_id own_id) {
  auto to = read_target(in);
  PESSOA_TRY(auto producer, read_identity(in, own_id));
  if (in.getTransactionEpoch() >= 0) {
    if (in.getSequence() < 0 || in.getProducerId() < 0)
      return error{ec::invalid_argument,
                   "transactionEpoch needs sequence, and the producerId of initTransactions"};
    producer.epoch = producer_epoch{in.getTransactionEpoch()};
    producer.transactional = true;
  }
  PESSOA_TRY(auto batch, build_batch(in.getRecords(), now, producer));
  return produce_records_request{to, std::move(batch)};
}

result<append_if_request> read_append_if_request(wire::AppendIfRequest::Reader in, timestamp now) {
  const auto key = view_of(in.getKey());
  PESSOA_CHECK(check_indexed_key(key.size()));
  if (in.getExpected() < -1)
    return error{ec::invalid_argument,
                 "the expected offset must be 0 or more, or -1 for a key that is absent"};
  if (in.getProducerId() < -1 || in.getProducerEpoch() < 0)
    return error{ec::invalid_argument,
                 "producerId must be 0 or more, or -1 for none; producerEpoch must be 0 or more"};
  const auto producer = in.getProducerId() < 0 ? batch_identity{}
                                               : batch_identity{producer_id{in.getProducerId()},
                                                                producer_epoch{in.getProducerEpoch()}, 0};
  PESSOA_TRY(auto batch, build_batch(in.getRecords(), now, producer, key));
  return append_if_request{std::string{as_text(key)}, offset{in.getExpected()}, std::move(batch)};
}

result<std::vector<std::string>> read_keys(capnp::List<capnp::Data>::Reader in) {
  if (in.size() > keys_per_lookup_max)
    return error{ec::invalid_argument,
                 joined("one call has at most ", keys_per_lookup_max, " keys: ask for fewer at a time")};
  std::vector<std::string> out;
  for (const auto key : in) {
    PESSOA_CHECK(check_indexed_key(key.size()));
    out.emplace_back(as_text(view_of(key)));
  }
  return out;
}

result<fetch_request> read_fetch_request(wire::FetchRequest::Reader in) {
  PESSOA_TRY(auto out, read_fetch_range(in));
  out.bytes_min = in.getBytesMin();
  out.with_aborted = in.getWithAborted();
  out.rack.assign(in.getRack().begin(), in.getRack().size());
  out.committed = in.getCommitted();
  if (in.getPartAt() >= 0) out.part_at = static_cast<size_t>(in.getPartAt());
  return out;
}

result<fetch_records_request> read_fetch_records_request(wire::FetchRecordsRequest::Reader in) {
  PESSOA_TRY(auto batches, read_fetch_range(in));
  batches.bytes_min = 1;
  batches.committed = in.getCommitted();
  return fetch_records_request{batches, {in.getRecordsMax(), batches.bytes_max, rpc_part_bytes_max}};
}

result<offset_request> read_offset_request(wire::OffsetRequest::Reader in) {
  offset_request out;
  out.topic = wire::read<topic_id>(in.getTopic());
  out.partition = partition_id{in.getPartition()};
  out.committed = in.getCommitted();
  auto at = in.getAt();
  switch (at.which()) {
  case wire::OffsetRequest::At::START:
    out.at = offset_request::place::start;
    return out;
  case wire::OffsetRequest::At::END:
    out.at = offset_request::place::end;
    return out;
  case wire::OffsetRequest::At::TIME:
    out.at = offset_request::place::time;
    out.time = timestamp{at.getTime()};
    return out;
  }
  return error{ec::unsupported_version, "this node supports start, end and time"};
}

// -- consumer groups ---

namespace {

constexpr unsigned group_entries_max = 100'000; // of a list: topics, or partitions

template <class List>
result<void> check_list(List list, const char* of) {
  if (list.size() > group_entries_max)
    return error{ec::message_too_large, std::to_string(list.size()) + " " + of + " were sent, at most "
                                            + std::to_string(group_entries_max) + " are allowed"};
  return {};
}

result<duration> read_span(uint32_t ms, duration least, duration most, const char* name) {
  duration out = std::chrono::milliseconds{ms};
  if (out >= least && out <= most) return out;
  return error{ec::invalid_argument, std::string{name} + " is " + std::to_string(ms) + " ms, must be from "
                                         + std::to_string(least / std::chrono::milliseconds{1}) + " to "
                                         + std::to_string(most / std::chrono::milliseconds{1})};
}

} // namespace

result<std::vector<std::string>> read_topics(capnp::List<capnp::Text>::Reader in) {
  PESSOA_CHECK(check_list(in, "topics"));
  std::vector<std::string> out;
  for (auto name : in) {
    PESSOA_CHECK(check_topic_name({name.cStr(), name.size()}));
    out.push_back(text_of(name));
  }
  return out;
}

static result<protocol::topic_bundles> read_bundles(capnp::List<capnp::List<capnp::Text>>::Reader in,
                                                    const std::vector<std::string>& topics) {
  const error mismatch{ec::invalid_argument, "each of the member's topics must be in exactly one bundle"};
  if (in.size() == 0) return protocol::topic_bundles{};
  std::set<std::string> left{topics.begin(), topics.end()};
  protocol::topic_bundles out;
  for (auto names : in) {
    PESSOA_TRY(auto bundle, read_topics(names));
    if (bundle.empty()) return mismatch;
    for (const auto& topic : bundle)
      if (left.erase(topic) == 0) return mismatch;
    out.push_back(std::move(bundle));
  }
  if (!left.empty()) return mismatch;
  return out;
}

result<join_group_request> read_join_group_request(wire::JoinGroupRequest::Reader in) {
  using namespace std::chrono_literals;
  constexpr size_t name_bytes_max = 4096; // of a group, a member, an instance, a rack
  join_group_request out;
  for (auto name : {in.getGroup(), in.getMemberId(), in.getInstanceId(), in.getRack(), in.getClientId(),
                    in.getClientAddress()})
    if (name.size() > name_bytes_max)
      return error{ec::invalid_argument, "a name has more than " + std::to_string(name_bytes_max) + " bytes"};
  out.group = text_of(in.getGroup());
  out.member = text_of(in.getMemberId());
  out.instance = text_of(in.getInstanceId());
  out.rack = text_of(in.getRack());
  out.client_id = text_of(in.getClientId());
  out.client_address = text_of(in.getClientAddress());
  if (out.group.empty()) return error{ec::invalid_argument, "the consumer group has no name"};
  PESSOA_TRY(out.topics, read_topics(in.getTopics()));
  PESSOA_TRY(out.bundles, read_bundles(in.getBundles(), out.topics));
  PESSOA_CHECK(check_list(in.getHeld(), "partitions"));
  PESSOA_CHECK(check_entries(in.getHeld()));
  for (auto part : in.getHeld()) {
    PESSOA_CHECK(check_topic_name({part.getTopic().cStr(), part.getTopic().size()}));
    out.held.emplace(text_of(part.getTopic()), part.getPartition());
  }
  out.epoch = in.getEpoch();
  PESSOA_TRY(out.session, read_span(in.getSessionMs(), 1s, 30min, "sessionMs"));
  PESSOA_TRY(out.release, read_span(in.getReleaseMs(), 1s, 24h, "releaseMs"));
  return out;
}

result<std::vector<protocol::offset_to_commit>>
read_group_positions(capnp::List<wire::GroupPosition>::Reader in) {
  PESSOA_CHECK(check_list(in, "partitions"));
  PESSOA_CHECK(check_entries(in));
  std::vector<protocol::offset_to_commit> out;
  for (auto position : in) {
    auto at = position.getAt();
    if (position.getOffset() < 0)
      return error{ec::invalid_argument, "offset " + std::to_string(position.getOffset()) + " is below 0"};
    out.push_back({{wire::read<topic_id>(position.getTopicId()), partition_id{at.getPartition()}},
                   text_of(at.getTopic()),
                   offset{position.getOffset()},
                   leader_epoch{position.getEpoch()},
                   position.hasMetadata() ? text_of(position.getMetadata()) : std::string{native_mark}});
  }
  return out;
}

result<protocol::create_topic_request> read_create_topic_request(wire::CreateTopicRequest::Reader in) {
  protocol::create_topic_request out;
  out.name = text_of(in.getName());
  out.partitions = in.getPartitions();
  out.replicas = in.getReplicas();
  out.committed_only = in.getCommittedOnly();
  PESSOA_TRY(out.config, read_settings(in.getConfig()));
  return out;
}

result<protocol::alter_topic_request> read_alter_topic_request(wire::AlterTopicRequest::Reader in) {
  protocol::alter_topic_request out;
  out.name = text_of(in.getName());
  out.replicas = in.getReplicas();
  out.partitions = in.getPartitions();
  PESSOA_TRY(out.config, read_settings(in.getConfig()));
  return out;
}

} // namespace pessoa::node
