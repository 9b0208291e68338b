// The records that a task's next transaction will write, in one buffer.
#pragma once

#include "pessoa/record.hpp"

namespace pessoa::streams {

// The input record that caused something, for error messages.
struct origin {
  uint32_t input = 0; // of the stage
  int64_t offset = -1;
};

class outbox {
public:
  struct address {
    const std::string* topic = nullptr; // outlives the outbox
    std::optional<int32_t> partition = {};
    std::optional<int64_t> time = {};
    origin cause = {};
    // Of a changelog: the digest of the key's committed entry, if it has one.
    std::optional<uint64_t> replaces = {};
  };

  void add(const address& to, std::optional<std::string_view> key, std::optional<std::string_view> value,
           std::span<const client::header_ref> headers = {}) {
    entries_.push_back({to, parts_.size(), headers.size()});
    append(key);
    append(value);
    for (const auto& header : headers) {
      append(header.key);
      append(header.value);
    }
  }

  [[nodiscard]] size_t size() const { return entries_.size(); }
  [[nodiscard]] size_t memory() const {
    return bytes_.size() + entries_.size() * sizeof(entry) + parts_.size() * sizeof(part);
  }
  [[nodiscard]] const address& address_of(size_t index) const { return entries_[index].to; }

  // Borrows from the outbox, and from `headers`.
  [[nodiscard]] client::record_ref record(size_t index, std::vector<client::header_ref>& headers) const {
    const auto& at = entries_[index];
    headers.clear();
    for (size_t i = 1; i <= at.headers; ++i)
      headers.push_back({*view(at.first_part + 2 * i), view(at.first_part + 2 * i + 1)});
    client::record_ref out;
    out.key = view(at.first_part);
    out.value = view(at.first_part + 1);
    out.headers = headers;
    out.timestamp_ms = at.to.time;
    out.partition = at.to.partition;
    return out;
  }

private:
  struct entry {
    address to;
    size_t first_part; // key, value, and two for each header
    size_t headers;
  };
  struct part {
    size_t begin;
    size_t size; // npos: null
  };

  void append(std::optional<std::string_view> bytes) {
    parts_.push_back({bytes_.size(), bytes ? bytes->size() : std::string::npos});
    if (bytes) bytes_ += *bytes;
  }
  [[nodiscard]] std::optional<std::string_view> view(size_t index) const {
    if (parts_[index].size == std::string::npos) return std::nullopt;
    return std::string_view{bytes_.data() + parts_[index].begin, parts_[index].size};
  }

  std::string bytes_;
  std::vector<entry> entries_;
  std::vector<part> parts_;
};

} // namespace pessoa::streams
