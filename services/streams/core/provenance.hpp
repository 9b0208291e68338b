// The input record that an element stems from. Where late records become dead letters, it travels through repartitions in
// trailing headers, since the records of those topics mean nothing to a user (docs/internals/formats/streams.md).
#pragma once

#include "pessoa/record.hpp"

#include <span>

namespace pessoa::streams {

// Borrows from a record.
struct provenance {
  std::string topic, partition, offset, timestamp;
  std::optional<std::string_view> key, value;
  std::span<const client::header_ref> headers; // the user's
  bool has_content = true;                     // false: its key and value were too large to travel

  // Of that record itself.
  static provenance of(const client::received& record);
  // The one that a record of a repartition topic carries, or else that of the record itself.
  static provenance carried_by(const client::received& record);

  [[nodiscard]] size_t content_bytes() const { return key.value_or("").size() + value.value_or("").size(); }
  // The headers borrow from this.
  void append_place(std::vector<client::header_ref>& out) const;
  void append_for_repartition(std::vector<client::header_ref>& out) const;
};

// The headers of a record of a repartition topic, without those of a provenance.
std::span<const client::header_ref> without_provenance(std::span<const client::header_ref> headers);

} // namespace pessoa::streams
