// The requests of clients as plain values: each request of schema/wire/client.capnp read out of its message,
// with every check that needs nothing but the message.
//
// The message is hostile: a list may claim more entries than it has bytes, texts may share their bytes, numbers may be any.
// Each count is capped before memory is taken for it. Where Cap'n Proto itself finds a message broken, or read too often,
// its reader throws kj::Exception, which ends that call and no more. Needs no connection: the fuzz target calls these.
#pragma once

#include "protocol/group/partition_shares.hpp"
#include "protocol/group/requests.hpp"
#include "protocol/metadata/controller_rules.hpp"
#include "schema/base/bytes.hpp"
#include "schema/batch/record_page.hpp"
#include "schema/limits.hpp"
#include "schema/wire/client.capnp.h"

#include <capnp/message.h>

#include <optional>
#include <string>
#include <vector>

namespace pessoa::node {

// The traversal limit: twice the largest message, so that fields may be read again, and a pointer bomb is
// refused.
inline constexpr size_t rpc_reads_bytes_max = 2 * rpc_request_bytes_max;
capnp::ReaderOptions rpc_reader_options();

inline std::string text_of(capnp::Text::Reader in) { return {in.cStr(), in.size()}; }

struct hello {
  std::string client_id;
  std::optional<cluster_id> cluster; // the only one the client wants
  bool follows_leaders = false;
  bool relayed = false; // by another node
};
// Errors: unsupported_version, invalid_argument, denied (credentials of an unknown kind).
result<hello> read_hello(wire::Hello::Reader in);

struct metadata_request {
  std::vector<std::string> topics; // any text; an invalid name gets its error in its own entry
  bool all = false;
  bool in_parts = false; // of all: as many as one answer holds, from behind `after` on
  topic_id after;
  bool create = false;
  metadata_index at_least{-1};
  uint32_t timeout_ms = 0;
};
// Errors: message_too_large (more names than an answer could hold).
result<metadata_request> read_metadata_request(wire::MetadataRequest::Reader in);

struct produce_target {
  topic_id topic;
  partition_id partition{0};
  int8_t acks = -1; // unchecked
  uint32_t timeout_ms = 0;
  std::optional<leader_epoch> epoch;
  metadata_index at_least{-1};
  peer::write_origin relayed_for = {};
};
peer::write_origin read_origin(wire::Origin::Reader in);
void write_origin(const peer::write_origin& origin, wire::Origin::Builder out);
struct produce_request {
  produce_target to;
  byte_view batch; // in the message; unchecked, like acks (api/produce_request.hpp)
};
produce_request read_produce_request(wire::ProduceRequest::Reader in);
// Errors: invalid_argument (none, or too many), message_too_large.
result<std::vector<produce_request>> read_produce_requests(capnp::List<wire::ProduceRequest>::Reader in);
// The batch is built here; records without a time get `now`. A request with a sequence number belongs to the producer
// that it names, or else to `own_id`. Errors: invalid_required_acks, invalid_argument (no record, a sequence number
// that cannot work), malformed_message (a list claims entries that are not there), message_too_large.
struct produce_records_request {
  produce_target to;
  std::vector<uint8_t> batch;
};
result<produce_records_request> read_produce_records_request(wire::ProduceRecordsRequest::Reader in,
                                                             timestamp now, producer_id own_id = no_producer);

struct append_if_request {
  std::string key;
  offset expected = no_offset;
  std::vector<uint8_t> batch;
};
// Errors of both: invalid_argument; of the first also those of read_produce_records_request().
result<append_if_request> read_append_if_request(wire::AppendIfRequest::Reader in, timestamp now);
result<std::vector<std::string>> read_keys(capnp::List<capnp::Data>::Reader in);

struct fetch_request {
  topic_id topic;
  partition_id partition{0};
  offset from{0};
  leader_epoch epoch_before = no_epoch; // of the record before, as far as the client knows
  size_t bytes_min = 0, bytes_max = 0;  // at most what one answer may hold
  uint32_t wait_ms = 0;
  std::optional<size_t> part_at; // in a batch too large for one answer; nullopt: the client wants no parts
  bool committed = false;
  bool with_aborted = false;
  bool detects_truncation = false;
  std::string rack = {}; // the client's; empty: it reads from the leader
};
// Errors: unsupported_version (a lineage).
result<fetch_request> read_fetch_request(wire::FetchRequest::Reader in);
// Errors also: invalid_argument (none, or too many).
result<std::vector<fetch_request>> read_fetch_requests(capnp::List<wire::FetchRequest>::Reader in);

struct fetch_records_request {
  fetch_request batches;
  page_limits page;
};
// Errors: unsupported_version (a lineage).
result<fetch_records_request> read_fetch_records_request(wire::FetchRecordsRequest::Reader in);

struct offset_request {
  enum class place : uint8_t { start, end, time } at = place::end;
  topic_id topic;
  partition_id partition{0};
  timestamp time = no_timestamp;
  bool committed = false;
};
// Errors: unsupported_version (a place of a later version).
result<offset_request> read_offset_request(wire::OffsetRequest::Reader in);

// -- consumer groups. Errors: malformed_message (a list claims entries that are not there), message_too_large ---
struct join_group_request {
  std::string group, member, instance, rack;
  std::string client_id, client_address; // as a relaying node reports them
  std::vector<std::string> topics;
  protocol::topic_bundles bundles;
  protocol::topic_parts held;
  int32_t epoch = -1;
  duration session{}, release{};
};
// Error: invalid_argument (no group, a time out of its range), invalid_topic_name.
result<join_group_request> read_join_group_request(wire::JoinGroupRequest::Reader in);
result<std::vector<std::string>> read_topics(capnp::List<capnp::Text>::Reader in);
// Error: invalid_argument (an offset below 0).
// The metadata of offsets that native members commit. They also commit where they begin. So if some
// partitions of a topic have an offset with this mark, one without an offset was added later. Workers append to it, behind a space.
inline constexpr std::string_view native_mark = "pessoa";
// Offsets without metadata get that mark.
result<std::vector<protocol::offset_to_commit>>
read_group_positions(capnp::List<wire::GroupPosition>::Reader in);

// Error: invalid_config (too many).
result<std::map<std::string, std::string>> read_settings(capnp::List<wire::Setting>::Reader in);
// The controller checks names and numbers. Errors: invalid_config (too many settings).
result<protocol::create_topic_request> read_create_topic_request(wire::CreateTopicRequest::Reader in);
result<protocol::alter_topic_request> read_alter_topic_request(wire::AlterTopicRequest::Reader in);

} // namespace pessoa::node
