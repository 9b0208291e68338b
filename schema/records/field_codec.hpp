// Writes and reads the fields of coordinators' records: numbers as varlongs, texts and lists behind their lengths.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/varint.hpp"
#include "schema/ids.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa {

class field_writer {
public:
  explicit field_writer(uint8_t first) : out_{first} {}

  template <std::integral T>
  void put(T x) {
    std::array<uint8_t, varlong_bytes_max> room{};
    out_.insert(out_.end(), room.data(), write_varlong(room.data(), static_cast<int64_t>(x)));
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
  template <class Key, class Value>
  void put(const std::map<Key, Value>& entries) {
    put(entries.size());
    for (const auto& [key, value] : entries)
      put_all(key, value);
  }
  template <class... Field>
  void put_all(const Field&... fields) {
    (put(fields), ...);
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
  template <class Key, class Value>
  void get(std::map<Key, Value>& entries) {
    for (auto left = count(); whole_ && left > 0; --left) {
      Key key;
      get(key);
      get(entries[key]);
    }
  }
  template <class... Field>
  void get_all(Field&... fields) {
    (get(fields), ...);
  }
  // The length of a list.
  int64_t count() {
    int64_t out = 0;
    get(out);
    return out;
  }
  [[nodiscard]] bool good() const { return whole_; }
  [[nodiscard]] bool ended() const { return whole_ && at_ == end_; }

private:
  const uint8_t* at_;
  const uint8_t* end_;
  bool whole_ = true;
};

} // namespace pessoa
