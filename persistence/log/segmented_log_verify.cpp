// Verification: all frames are read in pieces, through descriptors of their own, so that an idle log stays closed.
#include "persistence/log/segmented_log.hpp"

#include <algorithm>

namespace pessoa::persistence {

result<void> partition_log::verify(verify_cursor&, uint64_t, const batch_visitor&) const {
  return error{ec::invalid_argument, "this log has no files to verify"};
}

result<void> segmented_log::verify(verify_cursor& cursor, uint64_t bytes_max,
                                   const batch_visitor& visit) const {
  std::shared_lock shape{shape_};
  run current;
  {
    std::lock_guard lock{facts_};
    cursor.next = std::max(cursor.next, state_.log_start);
    auto found =
        std::find_if(runs_.begin(), runs_.end(), [&](const run& r) { return r.facts.end > cursor.next; });
    cursor.at_end = found == runs_.end();
    if (cursor.at_end) return {};
    current = *found;
    if (cursor.segment.lock() != current.file || cursor.generation != state_.generation) cursor.position = 0;
    cursor.segment = current.file;
    cursor.generation = state_.generation;
  }
  auto& path = current.file->path();
  auto file = env_.open_file(path, open_mode::read);
  if (!file)
    return file.error().code == ec::not_found ? error{ec::corrupt_data, path + " is missing"} : file.error();

  walk_start start{0, current.file->base(), std::nullopt};
  if (cursor.position > 0) start = {cursor.position, cursor.next, cursor.previous_crc};
  bool advanced = false;
  auto pass = [&](const frame_view& view, uint64_t position, byte_view frame) {
    if (advanced && position - start.position >= bytes_max) return false;
    if (view.next_offset() <= cursor.next) return true;
    advanced = true;
    visit(view.batch, frame.subspan(frame_header_size, view.header.batch_length));
    return true;
  };
  auto walked = walk_frames(**file, key_, start, current.facts.size, walk_depth::whole, pass);
  if (!walked) return error{ec::corrupt_data, walked.error().message};
  if (walked->defect != frame_defect::none || !advanced)
    return error{
        ec::corrupt_data,
        path + " is damaged at byte " + std::to_string(walked->position) + ": "
            + to_string(walked->defect == frame_defect::none ? frame_defect::incomplete : walked->defect)};
  cursor.bytes_read += walked->position - start.position;
  cursor.position = walked->position;
  cursor.next = *walked->next;
  cursor.previous_crc = walked->last_crc;
  return {};
}

} // namespace pessoa::persistence
