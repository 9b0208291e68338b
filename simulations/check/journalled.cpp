#include "simulations/check/journalled.hpp"

#include "persistence/commit/journal_format.hpp"
#include "persistence/log/log_files.hpp"

namespace pessoa::sim {

std::map<offset, journalled_frame> journalled_frames(const sim_disk& disk, const std::string& data,
                                                     const std::string& directory, const partition_key& key,
                                                     offset from) {
  using namespace persistence;
  const auto state = log_state::decode(disk.content(directory + "/state").value_or(byte_view{}));
  const auto generation = state ? state->generation : 0;
  const auto folder = data + "/journal/";
  std::map<offset, journalled_frame> out;
  for (const auto& file : disk.names_in(data + "/journal")) {
    const auto number = parse_journal_file_name(file);
    if (!number) continue;
    const auto content = disk.content(folder + file).value_or(byte_view{});
    for (uint64_t at = journal_file_header_size; at + journal_record_header_size <= content.size();) {
      const auto record = parse_journal_record(content.subspan(at), *number);
      if (!record || record->length > content.size() - at) break;
      auto rest = content.subspan(at, record->length).subspan(journal_record_header_size);
      at += record->length;
      if (record->key != key) continue;
      if (record->kind == journal_kind::forget) out.clear();
      if (record->generation != generation || record->end <= from) continue;
      for (frame_view view; parse_frame(rest, key, view) == frame_defect::none;
           rest = rest.subspan(view.header.frame_length))
        out[view.header.base] = {view, rest.first(view.header.frame_length)};
    }
  }
  return out;
}

} // namespace pessoa::sim
