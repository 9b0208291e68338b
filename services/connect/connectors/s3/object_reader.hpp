// The lines of one version of an object, fetched in ranges. Objects that begin like gzip or zstd are expanded.
#pragma once

#include "services/connect/connectors/lines.hpp"
#include "services/connect/connectors/s3/content_format.hpp"
#include "services/connect/connectors/s3/s3_bucket.hpp"

namespace pessoa::connect {

// How much of an object was read before.
struct object_place {
  int64_t taken = 0; // bytes of the expanded content
  // False: the position was stored when only the name told the compression, and may count compressed bytes.
  bool is_by_content = true;
};

class object_reader {
public:
  object_reader(s3_bucket& client, s3_object object, object_place from, size_t line_bytes_max,
                int64_t range_bytes = 4 << 20);
  object_reader(const object_reader&) = delete;
  object_reader& operator=(const object_reader&) = delete;
  ~object_reader();

  enum class progress : uint8_t { more, finished, gone }; // gone: deleted, or replaced by another version
  // One piece. Errors also: blocked, for damaged compression, and for content that is not text in UTF-8.
  result<progress> read(const line_splitter::emit& each);

  [[nodiscard]] const s3_object& object() const { return object_; }
  [[nodiscard]] int64_t taken() const { return lines_.taken(); }
  [[nodiscard]] int64_t unfetched_bytes() const { return object_.size - fetched_; }
  [[nodiscard]] bool has_used_a_range() const { return started_ && unread_.empty(); }
  // It is compressed, and its name does not say so.
  [[nodiscard]] bool hides_compression() const { return hides_compression_; }

  class expander;

private:
  // False: it is gone.
  result<bool> fetch(int64_t bytes);
  result<bool> start();

  s3_bucket& client_;
  s3_object object_;
  std::unique_ptr<expander> expander_; // null: not compressed
  line_splitter lines_;
  object_place from_;
  size_t line_bytes_max_;
  int64_t range_bytes_, fetched_ = 0, to_skip_ = 0;
  bool started_ = false, is_checked_ = false, hides_compression_ = false;
  std::string range_;
  std::string_view unread_; // of it
};

} // namespace pessoa::connect
