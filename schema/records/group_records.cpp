#include "schema/records/group_records.hpp"

#include "schema/records/field_codec.hpp"

#include <tuple>

namespace pessoa {

namespace {

using kind = group_record_kind;
constexpr uint8_t value_version = 1;

// The fields in the value of each record, in their order there.
constexpr auto fields_of(const generations_passed&) { return std::tuple{&generations_passed::highest}; }
constexpr auto fields_of(const group_changed&) {
  using r = group_changed;
  return std::tuple{&r::generation, &r::protocol_type, &r::protocol, &r::leader, &r::assigned, &r::emptied};
}
constexpr auto fields_of(const group_member_changed&) {
  using r = group_member_changed;
  return std::tuple{&r::instance,     &r::client_id,  &r::client_host, &r::session_ms,
                    &r::rebalance_ms, &r::assignment, &r::metadata};
}
constexpr auto fields_of(const reconciled_member_changed&) {
  using r = reconciled_member_changed;
  return std::tuple{&r::instance, &r::rack,     &r::client_id, &r::client_host, &r::rebalance_ms,
                    &r::topics,   &r::pattern,  &r::assignor,  &r::epoch,       &r::epoch_before,
                    &r::owned,    &r::revoking, &r::target,    &r::session_ms};
}
constexpr auto fields_of(const offset_committed&) {
  using r = offset_committed;
  return std::tuple{&r::next, &r::epoch, &r::metadata, &r::at};
}
constexpr auto fields_of(const group_topic_noted&) {
  return std::tuple{&group_topic_noted::topic, &group_topic_noted::partitions};
}
constexpr auto fields_of(const offset_pending&) {
  using r = offset_pending;
  return std::tuple{&r::next, &r::epoch, &r::metadata, &r::at, &r::transaction_epoch, &r::order};
}
constexpr auto fields_of(const last_marker_changed&) {
  using r = last_marker_changed;
  return std::tuple{&r::epoch, &r::number, &r::at};
}
constexpr auto fields_of(const progress_changed&) {
  using r = progress_changed;
  return std::tuple{&r::claim, &r::claimed_in, &r::sequence, &r::progress};
}

template <class... Field>
std::vector<uint8_t> key_of(kind k, const Field&... fields) {
  field_writer out{static_cast<uint8_t>(k)};
  (out.put(fields), ...);
  return out.finish();
}
template <class Record>
std::vector<uint8_t> value_of(const Record& record) {
  field_writer out{value_version};
  std::apply([&](auto... field) { (out.put(record.*field), ...); }, fields_of(record));
  return out.finish();
}

encoded_group_record to_bytes(const group_barrier&) { return {key_of(kind::barrier), std::nullopt}; }
encoded_group_record to_bytes(const generations_passed& r) {
  return {key_of(kind::generations), value_of(r)};
}
encoded_group_record to_bytes(const group_changed& r) { return {key_of(kind::group, r.group), value_of(r)}; }
encoded_group_record to_bytes(const group_removed& r) { return {key_of(kind::group, r.group), std::nullopt}; }
encoded_group_record to_bytes(const group_member_changed& r) {
  auto value = value_of(r);
  if (r.metadata.empty()) value.pop_back(); // its length: earlier releases refuse the field
  return {key_of(kind::member, r.group, r.member), std::move(value)};
}
encoded_group_record to_bytes(const group_member_removed& r) {
  return {key_of(kind::member, r.group, r.member), std::nullopt};
}
encoded_group_record to_bytes(const reconciled_member_changed& r) {
  return {key_of(kind::reconciled_member, r.group, r.member), value_of(r)};
}
encoded_group_record to_bytes(const reconciled_member_removed& r) {
  return {key_of(kind::reconciled_member, r.group, r.member), std::nullopt};
}
encoded_group_record to_bytes(const offset_committed& r) {
  return {key_of(kind::offset, r.group, r.partition), value_of(r)};
}
encoded_group_record to_bytes(const offset_removed& r) {
  return {key_of(kind::offset, r.group, r.partition), std::nullopt};
}
encoded_group_record to_bytes(const group_topic_noted& r) {
  return {key_of(kind::noted_topic, r.group, r.name), value_of(r)};
}
encoded_group_record to_bytes(const group_topic_forgotten& r) {
  return {key_of(kind::noted_topic, r.group, r.name), std::nullopt};
}
encoded_group_record to_bytes(const offset_pending& r) {
  return {key_of(kind::pending_offset, r.group, r.partition, r.producer), value_of(r)};
}
encoded_group_record to_bytes(const pending_offset_removed& r) {
  return {key_of(kind::pending_offset, r.group, r.partition, r.producer), std::nullopt};
}
encoded_group_record to_bytes(const last_marker_changed& r) {
  return {key_of(kind::last_marker, r.producer), value_of(r)};
}
encoded_group_record to_bytes(const last_marker_removed& r) {
  return {key_of(kind::last_marker, r.producer), std::nullopt};
}
encoded_group_record to_bytes(const queue_changed& r) {
  field_writer value{value_version};
  value.put_all(r.settings, r.topics);
  // Earlier releases refuse the other fields.
  if (r.created != 0 || r.chooser.is_known()) value.put(r.created);
  if (r.chooser.is_known()) value.put_all(r.chooser.principal, r.chooser.host, r.chooser.has_password);
  return {key_of(kind::queue, r.group), value.finish()};
}
encoded_group_record to_bytes(const queue_removed& r) { return {key_of(kind::queue, r.group), std::nullopt}; }
encoded_group_record to_bytes(const progress_changed& r) {
  return {key_of(kind::queue_progress, r.group, r.partition), value_of(r)};
}
encoded_group_record to_bytes(const progress_removed& r) {
  return {key_of(kind::queue_progress, r.group, r.partition), std::nullopt};
}

error damaged(const char* what) {
  return {ec::corrupt_data,
          std::string{"a record of consumer groups has a "} + what + " that cannot be read"};
}

// `record` has what the key says. All of the value must be its fields; earlier releases did not write the last `added` ones.
template <class Record>
result<group_record> read_value(field_reader value, Record record, size_t added = 0) {
  auto fields = fields_of(record);
  auto left = std::tuple_size_v<decltype(fields)>;
  auto read = [&](auto field) {
    bool may_lack = left-- <= added;
    if (!may_lack || !value.ended()) value.get(record.*field);
  };
  std::apply([&](auto... field) { (read(field), ...); }, fields);
  if (!value.ended()) return damaged("value");
  return group_record{std::move(record)};
}

result<group_record> read_queue_value(field_reader value, queue_changed out) {
  value.get_all(out.settings, out.topics);
  if (!value.ended()) value.get(out.created);
  if (!value.ended()) value.get_all(out.chooser.principal, out.chooser.host, out.chooser.has_password);
  if (!value.ended()) return damaged("value");
  return group_record{std::move(out)};
}

} // namespace

encoded_group_record encode(const group_record& record) {
  return std::visit([](auto& r) { return to_bytes(r); }, record);
}

std::string group_key_prefix(group_record_kind which) { return std::string{as_text(key_of(which))}; }
std::string group_key_prefix(group_record_kind which, const std::string& group) {
  return std::string{as_text(key_of(which, group))};
}

result<group_record> decode_group_record(byte_view key, std::optional<byte_view> value) {
  field_reader k{key};
  auto what = static_cast<kind>(k.byte());
  if (key.empty() || what >= kind::first_unknown)
    return key.empty()
               ? damaged("key")
               : error{ec::unsupported_version, "a record of consumer groups is of a kind that a newer "
                                                "release has written"};
  std::string group, member, topic_name;
  partition_key partition;
  producer_id producer;
  if (what >= kind::group && what != kind::last_marker) k.get(group);
  if (what == kind::member || what == kind::reconciled_member) k.get(member);
  if (what == kind::offset || what == kind::pending_offset || what == kind::queue_progress) k.get(partition);
  if (what == kind::pending_offset || what == kind::last_marker) k.get(producer);
  if (what == kind::noted_topic) k.get(topic_name);
  if (!k.ended()) return damaged("key");

  if (!value) {
    switch (what) {
    case kind::first_unknown:
    case kind::barrier:
      return group_record{group_barrier{}};
    case kind::generations:
      return group_record{generations_passed{}};
    case kind::group:
      return group_record{group_removed{group}};
    case kind::member:
      return group_record{group_member_removed{group, member}};
    case kind::offset:
      return group_record{offset_removed{group, partition}};
    case kind::reconciled_member:
      return group_record{reconciled_member_removed{group, member}};
    case kind::pending_offset:
      return group_record{pending_offset_removed{group, partition, producer}};
    case kind::last_marker:
      return group_record{last_marker_removed{producer}};
    case kind::queue:
      return group_record{queue_removed{group}};
    case kind::queue_progress:
      return group_record{progress_removed{group, partition}};
    case kind::noted_topic:
      return group_record{group_topic_forgotten{group, topic_name}};
    }
  }
  field_reader v{*value};
  if (auto version = v.byte(); version != value_version)
    return error{ec::unsupported_version, "a record of consumer groups has version " + std::to_string(version)
                                              + "; this release reads version "
                                              + std::to_string(value_version)};
  switch (what) {
  case kind::first_unknown:
  case kind::barrier:
    break;
  case kind::generations:
    return read_value(v, generations_passed{});
  case kind::group:
    return read_value(v, group_changed{group});
  case kind::member:
    return read_value(v, group_member_changed{group, member}, 1);
  case kind::offset:
    return read_value(v, offset_committed{group, partition});
  case kind::reconciled_member:
    return read_value(v, reconciled_member_changed{group, member}, 1);
  case kind::pending_offset:
    return read_value(v, offset_pending{group, partition, producer});
  case kind::last_marker:
    return read_value(v, last_marker_changed{producer});
  case kind::queue:
    return read_queue_value(v, queue_changed{group});
  case kind::queue_progress:
    return read_value(v, progress_changed{group, partition});
  case kind::noted_topic:
    return read_value(v, group_topic_noted{group, topic_name});
  }
  return damaged("value");
}

} // namespace pessoa
