// Which objects an S3 source reads, from where, and what their lines become.
#pragma once

#include "services/connect/connectors/doubt_book.hpp"
#include "services/connect/connectors/s3/object_reader.hpp"

namespace pessoa::connect {

// So many objects are named in warnings of one kind.
inline constexpr size_t named_objects_max = 100;

// A plan keeps its positions in `stored`, and adds each change to the batch.
class reading_plan {
public:
  virtual ~reading_plan() = default;

  // For each object of a listing that belongs to the task, in the order of their keys.
  virtual bool has_unread(const s3_object& object, source_batch& batch) = 0;
  virtual void saw_description(const std::string& /*key*/) {} // of a topic.json, for every task
  virtual void listing_ended(source_batch& /*batch*/) {}
  // None: it waits for an object that has failed, or for a person. Then, and after an error, it is left until the next listing.
  virtual result<std::optional<object_place>> begin(const s3_object& object, source_batch& batch) = 0;
  // For each line, before convert(). False: it is only compared with an earlier version of the object.
  virtual bool takes(const source_record& /*line*/) { return true; }
  // After some lines, before advance(). True: they differ from the earlier version, and the object must be begun again.
  virtual bool must_restart(const s3_object& /*object*/, bool /*finished*/, source_batch& /*batch*/) {
    return false;
  }
  // It was deleted or replaced before its end was read.
  virtual void vanished(const s3_object& /*object*/, source_batch& /*batch*/) {}
  virtual void convert(source_record& line) = 0;
  virtual void advance(const object_reader& reader, bool finished, source_batch& batch) = 0;
  [[nodiscard]] virtual size_t line_bytes_max() const { return default_line_bytes_max; }

  positions stored;

protected:
  void store(const std::string& key, const std::string& value, source_batch& batch) {
    batch.positions[key] = stored[key] = value;
  }
};

// Follows the chains of an S3 sink. `topic_pattern` may have {topic}.
std::unique_ptr<reading_plan> make_restore_plan(s3_bucket& client, doubt_book& doubts,
                                                std::string topic_pattern);

} // namespace pessoa::connect
