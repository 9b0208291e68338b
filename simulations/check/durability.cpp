#include "simulations/check/durability.hpp"

#include "actors/controller/metadata_log.hpp"
#include "persistence/commit/journal_format.hpp"
#include "persistence/log/frame.hpp"
#include "persistence/log/log_files.hpp"

#include <algorithm>

namespace pessoa::sim {

using namespace pessoa::persistence;

std::optional<std::string> durability_check::look(const partition_key& key, offset end) {
  auto directory = data_ + (key == actors::metadata_key() ? "/metadata" : "/topics/" + to_string(key));
  std::vector<offset> bases; // of the segments, listed when they are needed
  auto list = [&] {
    if (!bases.empty()) return;
    for (auto& file : disk_.names_in(directory))
      if (auto base = parse_file_name(file, segment_suffix)) bases.push_back(*base);
  };
  auto path_of = [&](offset base) { return directory + "/" + file_name(base, segment_suffix); };
  auto& seen = seen_[key];
  if (seen.segment.value() >= 0 && !disk_.content(path_of(seen.segment))) seen = {};
  while (seen.next < end) {
    if (seen.segment.value() < 0) {
      list();
      // The newest segment that begins at or below what is looked for; retention takes whole segments from the front.
      for (auto base : bases)
        if (base <= seen.next || seen.segment.value() < 0) seen.segment = base;
      if (seen.segment.value() < 0) return "there is no segment";
      seen.at = 0;
      seen.next = seen.segment;
      if (seen.next >= end) return std::nullopt;
    }
    auto path = path_of(seen.segment);
    auto data = disk_.content(path);
    if (!data) return "the segment at " + std::to_string(seen.segment.value()) + " is gone";
    frame_view frame;
    auto rest = seen.at <= data->size() ? data->subspan(seen.at) : byte_view{};
    auto defect = rest.empty() ? frame_defect::incomplete : parse_frame(rest, key, frame);
    if (defect != frame_defect::none) {
      list();
      auto next_segment = std::upper_bound(bases.begin(), bases.end(), seen.segment);
      if (next_segment != bases.end() && *next_segment == seen.next) {
        seen.segment = *next_segment;
        seen.at = 0;
        continue;
      }
      return "offset " + std::to_string(seen.next.value())
             + " is no whole frame in its segment: " + persistence::to_string(defect);
    }
    auto length = frame.header.frame_length;
    if (!disk_.is_durable(path, seen.at, seen.at + length)
        && !in_journal(key, frame.header.base, rest.first(length), seen))
      return "offset " + std::to_string(frame.header.base.value()) + " lies at byte "
             + std::to_string(seen.at) + " of its segment, of which "
             + std::to_string(disk_.durable_prefix(path)) + " are durable, and no journal holds it";
    seen.at += length;
    seen.next = frame.next_offset();
  }
  return std::nullopt;
}

bool durability_check::in_journal(const partition_key& key, offset base, byte_view frame,
                                  position& seen) const {
  auto directory = data_ + "/journal";
  auto holds = [&](const std::string& file, uint64_t at) {
    auto number = parse_journal_file_name(file);
    auto path = directory + "/" + file;
    auto data = disk_.content(path);
    if (!number || !data) return false;
    while (at + journal_record_header_size <= data->size()) {
      auto record = parse_journal_record(data->subspan(at), *number);
      if (!record || record->length > data->size() - at) break;
      auto body = data->subspan(at, record->length);
      if (record->kind == journal_kind::frames && record->key == key && record->base <= base
          && base < record->end
          && std::search(body.begin(), body.end(), frame.begin(), frame.end()) != body.end()
          && disk_.is_durable(path, 0, at + record->length)) {
        seen.journal_file = file;
        seen.journal_at = at;
        return true;
      }
      at += record->length;
    }
    return false;
  };
  // A frame usually lies shortly behind the one before it.
  if (!seen.journal_file.empty() && holds(seen.journal_file, seen.journal_at)) return true;
  auto files = disk_.names_in(directory);
  return std::any_of(files.rbegin(), files.rend(),
                     [&](auto& file) { return holds(file, journal_file_header_size); });
}

} // namespace pessoa::sim
