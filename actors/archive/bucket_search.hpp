// One search by time in the uploaded records from the log start on.
#pragma once

#include "actors/archive/object_reader.hpp"
#include "protocol/archive/block_reads.hpp"

namespace pessoa::actors {

class bucket_search : public std::enable_shared_from_this<bucket_search> {
public:
  using answer = std::function<void(result<std::optional<protocol::timed_record>>)>;

  // Errors: those of object_reader.
  bucket_search(const archive_context& context, object_reader& objects, header_ptr head, answer done);

  // The first record that is not older than `time`.
  void find_first(timestamp time);
  // The first record with the largest time.
  void find_newest();
  // It makes no further request.
  void cancel() { cancelled_ = true; }

private:
  // Goes along the path, from the first object with records above the log start whose path has reached `time_`.
  void begin();
  void look_at(const header_ptr& object, size_t first_block);
  void look_after(protocol::object_number number);
  void look_into(const header_ptr& object, size_t index);
  void reached_head();

  const archive_context& context_;
  object_reader& objects_;
  header_ptr head_;
  answer done_;
  offset start_;
  timestamp time_{0};
  // The path's largest time may be that of a deleted record. Then a second pass measures the true one.
  enum class pass : uint8_t { find, find_largest, measure_largest } pass_ = pass::find;
  timestamp largest_ = no_timestamp;
  size_t objects_passed_ = 0;
  bool cancelled_ = false;
};

} // namespace pessoa::actors
