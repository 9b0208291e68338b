#include "persistence/log/log_verify.hpp"

#include "persistence/log/segment_tail.hpp"

#include <algorithm>

namespace pessoa::persistence {

result<void> verify_log(const shared_log& log, verify_cursor& cursor, uint64_t bytes_max,
                        const batch_visitor& visit) {
  shared_lock files{log.files_mutex};
  segment_entry current;
  {
    mutex_lock lock{log.mutex};
    cursor.next = std::max(cursor.next, log.state.local_start());
    auto found = log.segments.first_ending_above(cursor.next);
    cursor.at_end = !found;
    if (cursor.at_end) return {};
    current = std::move(*found);
    if (cursor.segment.lock() != current.file || cursor.generation != log.state.generation)
      cursor.position = 0;
    cursor.segment = current.file;
    cursor.generation = log.state.generation;
  }
  PESSOA_CHECK(current.file->write_buffered());
  auto& path = current.file->path();
  auto file = log.directory.env().open_file(path, open_mode::read);
  if (!file)
    return file.error().code == ec::not_found ? error{ec::corrupt_data, path + " is missing"} : file.error();

  walk_start start{0, current.base(), std::nullopt};
  if (cursor.position > 0) start = {cursor.position, cursor.next, cursor.previous_crc};
  bool advanced = false;
  auto pass = [&](const frame_view& view, uint64_t position, byte_view frame) {
    if (advanced && position - start.position >= bytes_max) return false;
    if (view.next_offset() <= cursor.next) return true;
    advanced = true;
    visit(view.batch, frame.subspan(frame_header_size, view.header.batch_length));
    return true;
  };
  auto walked = walk_frames(**file, log.directory.key(), start, current.facts.size, walk_depth::whole, pass);
  if (!walked) return error{ec::corrupt_data, walked.error().message};
  auto defect = walked->defect == frame_defect::none && !advanced ? frame_defect::incomplete : walked->defect;
  if (defect != frame_defect::none)
    return error{ec::corrupt_data, describe_damage(*current.file, walked->position, defect)};
  if (auto* cache = log.current_settings().cache)
    cache->read(current.file, {start.position, walked->position});
  cursor.bytes_read += walked->position - start.position;
  cursor.position = walked->position;
  cursor.next = *walked->next;
  cursor.previous_crc = walked->last_crc;
  return {};
}

} // namespace pessoa::persistence
