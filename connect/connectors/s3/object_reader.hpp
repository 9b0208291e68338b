// The lines of one version of an object, fetched in ranges. Objects that end in .zst or .gz are expanded.
#pragma once

#include "connect/connectors/lines.hpp"
#include "connect/connectors/s3/s3_client.hpp"

namespace pessoa::connect {

class object_reader {
public:
  // `taken`: bytes of the expanded content that were read before.
  object_reader(s3_client& client, s3_object object, int64_t taken, size_t line_bytes_max);
  object_reader(const object_reader&) = delete;
  object_reader& operator=(const object_reader&) = delete;
  ~object_reader();

  enum class progress : uint8_t { more, finished, gone }; // gone: deleted, or replaced by another version
  // One piece. Errors also: blocked, for damaged compression and another encoding.
  result<progress> read(const line_splitter::emit& each);

  [[nodiscard]] const s3_object& object() const { return object_; }
  [[nodiscard]] int64_t taken() const { return lines_.taken(); }
  [[nodiscard]] int64_t unfetched_bytes() const { return object_.size - fetched_; }

  class expander;

private:
  // False: it is gone.
  result<bool> fetch();

  s3_client& client_;
  s3_object object_;
  std::unique_ptr<expander> expander_; // null: not compressed
  line_splitter lines_;
  int64_t fetched_, to_skip_;
  std::string range_;
  std::string_view unread_; // of it
};

} // namespace pessoa::connect
