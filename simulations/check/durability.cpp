#include "simulations/check/durability.hpp"

#include "actors/controller/metadata_log.hpp"
#include "persistence/commit/journal_format.hpp"
#include "persistence/log/frame.hpp"
#include "persistence/log/log_files.hpp"

#include <algorithm>

namespace pessoa::sim {

using namespace pessoa::persistence;

std::string durability_check::directory_of(const partition_key& key) const {
  return data_ + (key == actors::metadata_key() ? "/metadata" : "/topics/" + to_string(key));
}

std::optional<std::string> durability_check::look(const partition_key& key, offset end) {
  auto directory = directory_of(key);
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
      // The segment may be written later.
      if (const auto later =
              defect == frame_defect::incomplete ? in_journal(key, seen.next, {}, seen) : std::nullopt) {
        seen.at += later->header.frame_length;
        seen.next = later->next_offset();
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

std::optional<frame_view> durability_check::in_journal(const partition_key& key, offset base, byte_view frame,
                                                       position& seen) const {
  const auto state = log_state::decode(disk_.content(directory_of(key) + "/state").value_or(byte_view{}));
  frame_view found;
  auto has_frame = [&](const journal_record& record, byte_view body) {
    if (!frame.empty())
      return std::search(body.begin(), body.end(), frame.begin(), frame.end()) != body.end();
    if (record.generation != (state ? state->generation : 0)) return false;
    for (auto rest = body.subspan(journal_record_header_size);
         parse_frame(rest, key, found) == frame_defect::none; rest = rest.subspan(found.header.frame_length))
      if (found.header.base == base) return true;
    return false;
  };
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
          && base < record->end && has_frame(*record, body)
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
  if (!seen.journal_file.empty() && holds(seen.journal_file, seen.journal_at)) return found;
  auto files = disk_.names_in(directory);
  const bool is_held = std::any_of(files.rbegin(), files.rend(),
                                   [&](auto& file) { return holds(file, journal_file_header_size); });
  return is_held ? std::optional{found} : std::nullopt;
}

} // namespace pessoa::sim
