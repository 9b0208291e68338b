#include "schema/records/group_records.hpp"

#include "schema/base/varint.hpp"

#include <algorithm>
#include <concepts>
#include <map>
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

class field_writer {
public:
  explicit field_writer(uint8_t first) : out_{first} {}

  template <std::integral T>
  void put(T x) {
    uint8_t room[varlong_bytes_max];
    out_.insert(out_.end(), room, write_varlong(room, static_cast<int64_t>(x)));
  }
  template <class Tag, class Rep>
  void put(strong<Tag, Rep> x) {
    put(x.value());
  }
  void put(const std::string& x) {
    put(x.size());
    out_.insert(out_.end(), x.begin(), x.end());
  }
  void put(const std::optional<std::string>& x) {
    put(x.has_value());
    put(x.value_or(""));
  }
  void put(const std::vector<std::string>& list) {
    put(list.size());
    for (auto& each : list)
      put(each);
  }
  void put(const topic_id& x) { out_.insert(out_.end(), x.raw().begin(), x.raw().end()); }
  void put(const partition_key& x) {
    put(x.topic);
    put(x.index);
  }
  // Each topic once, with the numbers of its partitions.
  void put(const std::set<partition_key>& list) {
    std::map<topic_id, std::vector<partition_id>> by_topic;
    for (auto& each : list)
      by_topic[each.topic].push_back(each.index);
    put(by_topic.size());
    for (auto& [topic, indexes] : by_topic) {
      put(topic);
      put(indexes.size());
      for (auto index : indexes)
        put(index);
    }
  }
  std::vector<uint8_t> finish() { return std::move(out_); }

private:
  std::vector<uint8_t> out_;
};

// Reads what field_writer wrote. After the first field that is not there, all others are empty and ended() is false.
class field_reader {
public:
  explicit field_reader(byte_view from) : at_(from.data()), end_(from.data() + from.size()) {}

  uint8_t byte() {
    if (whole_ && at_ != end_) return *at_++;
    whole_ = false;
    return 0;
  }
  template <std::integral T>
  void get(T& x) {
    int64_t number = 0;
    auto* next = whole_ ? read_varlong(at_, end_, number) : nullptr;
    x = static_cast<T>(number);
    whole_ = next != nullptr && static_cast<int64_t>(x) == number;
    if (whole_) at_ = next;
  }
  template <class Tag, class Rep>
  void get(strong<Tag, Rep>& x) {
    Rep number{};
    get(number);
    x = strong<Tag, Rep>{number};
  }
  void get(std::string& x) {
    int64_t size = 0;
    get(size);
    whole_ = whole_ && size >= 0 && size <= end_ - at_;
    if (!whole_) return;
    x.assign(reinterpret_cast<const char*>(at_), static_cast<size_t>(size));
    at_ += size;
  }
  void get(std::optional<std::string>& x) {
    bool is_there = false;
    get(is_there);
    std::string text;
    get(text);
    if (is_there) x = std::move(text);
  }
  void get(std::vector<std::string>& list) {
    for (auto left = count(); whole_ && left > 0; --left)
      get(list.emplace_back());
  }
  void get(topic_id& x) {
    topic_id::bytes_type raw{};
    whole_ = whole_ && end_ - at_ >= static_cast<std::ptrdiff_t>(raw.size());
    if (!whole_) return;
    std::copy_n(at_, raw.size(), raw.begin());
    at_ += raw.size();
    x = topic_id{raw};
  }
  void get(partition_key& x) {
    get(x.topic);
    get(x.index);
  }
  void get(std::set<partition_key>& list) {
    for (auto topics = count(); whole_ && topics > 0; --topics) {
      partition_key each;
      get(each.topic);
      for (auto left = count(); whole_ && left > 0; --left) {
        get(each.index);
        list.insert(each);
      }
    }
  }
  [[nodiscard]] bool ended() const { return whole_ && at_ == end_; }

private:
  int64_t count() {
    int64_t out = 0;
    get(out);
    return out;
  }

  const uint8_t* at_;
  const uint8_t* end_;
  bool whole_ = true;
};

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
  std::string group, member;
  partition_key partition;
  if (what >= kind::group) k.get(group);
  if (what == kind::member || what == kind::reconciled_member) k.get(member);
  if (what == kind::offset) k.get(partition);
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
  }
  return damaged("value");
}

} // namespace pessoa
