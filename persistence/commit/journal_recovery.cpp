#include "persistence/commit/journal_recovery.hpp"

#include "persistence/log/frame.hpp"
#include "persistence/log/read_window.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

// The frames in these bytes, if they are exactly those that the record's header, or its place, promised.
template <class Promise>
std::optional<std::vector<frame_view>> frames_in(byte_view data, const partition_key& key,
                                                 const Promise& promised) {
  // Whole frames of this log and with these offsets may lie there from before: of a log that was deleted.
  if (promised.frames_crc && crc32c(data) != *promised.frames_crc) return std::nullopt;
  std::vector<frame_view> found;
  auto next = promised.base;
  while (!data.empty()) {
    frame_view view;
    if (parse_frame(data, key, view) != frame_defect::none || view.header.base != next
        || view.header.generation != promised.generation)
      return std::nullopt;
    next = view.next_offset();
    data = data.subspan(view.header.frame_length);
    found.push_back(view);
  }
  if (next != promised.end || found.size() != promised.frame_count) return std::nullopt;
  return found;
}

constexpr size_t claims_chunk = 1u << 20;

uint64_t series_of(uint64_t number) { return number / journal_series_files; }

uint64_t next_series(uint64_t number) { return (series_of(number) + 1) * journal_series_files; }

// Whether file `next` follows file `number`: the next number, or the first of the next series.
bool follows(uint64_t next, uint64_t number) { return next == number + 1 || next == next_series(number); }

} // namespace

result<journal_recovery> journal_recovery::read(storage_env& env, std::string directory,
                                                std::map<uint64_t, journal_file_extent> expected) {
  journal_recovery found;
  found.expected_ = std::move(expected);
  found.env_ = &env;
  found.directory_ = std::move(directory);
  PESSOA_TRY(auto names, env.list_directory(found.directory_));
  for (auto& name : names)
    if (auto number = parse_journal_file_name(name)) found.numbers_.push_back(*number);
  std::sort(found.numbers_.begin(), found.numbers_.end());
  for (const auto& [number, extent] : found.expected_) {
    if (!std::ranges::binary_search(found.numbers_, number))
      found.note_damage(found.path(number) + " is missing");
    found.next_number_ = next_series(number);
  }
  for (size_t i = 0; i < found.numbers_.size(); ++i) {
    // Files of a series are removed oldest first, each durably. So a gap within a series is damage.
    bool new_series = i > 0 && series_of(found.numbers_[i]) != series_of(found.numbers_[i - 1]);
    if (i > 0 && !new_series && found.numbers_[i] != found.numbers_[i - 1] + 1)
      found.doubt(found.numbers_[i - 1] + 1, 0);
    // The header of the next file says how much of this one was durable.
    std::optional<uint64_t> durable;
    if (i + 1 < found.numbers_.size() && follows(found.numbers_[i + 1], found.numbers_[i])) {
      PESSOA_TRY(auto after, found.read_header(found.numbers_[i + 1]));
      if (after) durable = after->previous_bytes;
    }
    PESSOA_CHECK(found.read_file(found.numbers_[i], durable));
  }
  if (!found.numbers_.empty())
    found.next_number_ = std::max(found.next_number_, next_series(found.numbers_.back()));
  return found;
}

void journal_recovery::doubt(uint64_t number, uint64_t position) {
  note_damage(path(number) + " is damaged at byte " + std::to_string(position)
              + ", and it is unknown which partitions had records there");
}

void journal_recovery::note_damage(std::string what) {
  if (!damage_) damage_ = std::move(what);
}

void journal_recovery::accept(const journal_record& record, uint64_t number, uint64_t position) {
  if (record.kind == journal_kind::forget) {
    places_.erase(record.key);
    lost_.erase(record.key);
    return;
  }
  const auto header = record.header_size();
  places_[record.key].push_back({number, position + header, record.length - static_cast<uint32_t>(header),
                                 record.frame_count, record.generation, record.base, record.end,
                                 record.frames_crc});
}

result<random_file*> journal_recovery::file(uint64_t number) {
  auto& open = files_[number];
  if (!open) {
    PESSOA_TRY(open, env_->open_file(path(number), open_mode::read));
    open->await_earlier_writes();
  }
  return open.get();
}

result<std::optional<journal_file_header>> journal_recovery::read_header(uint64_t number) {
  PESSOA_TRY(auto from, file(number));
  uint8_t data[journal_file_header_size];
  PESSOA_TRY(auto got, from->read_at(0, data, sizeof data));
  return parse_journal_file_header({data, got}, number);
}

result<void> journal_recovery::read_file(uint64_t number, std::optional<uint64_t> durable_bytes) {
  PESSOA_TRY(auto from, file(number));
  PESSOA_TRY(auto size, from->size());
  bytes_ += size;
  read_window in{*from, size};
  auto bytes_at = [&](uint64_t position) {
    return in.at(position, journal_record_header_size, journal_record_header_size);
  };
  PESSOA_TRY(auto head, in.at(0, journal_file_header_size, journal_file_header_size));
  if (is_newer_journal_version(head))
    return error{ec::unsupported_version, path(number) + " was written by a newer version"};
  auto header = parse_journal_file_header(head, number);
  // A record of this file. Behind the newest one may lie those of the file that this one was written over.
  auto record_in = [&](byte_view data) {
    auto record = parse_journal_record(data, number);
    if (record && header && record->tag != header->tag) record.reset();
    return record;
  };
  const auto expected = expected_.contains(number) ? expected_.at(number) : journal_file_extent{};
  uint64_t durable = std::max(durable_bytes.value_or(0), expected.durable_bytes);
  // For records that reach the end of the file. If they end earlier, it has lost only zeros or old content.
  const auto check_length = [&] {
    if (const auto known = std::max(expected.length, durable); size < known)
      note_damage(joined(path(number), " is cut short: it has ", size, " of at least ", known, " bytes"));
  };
  bool linked = header.has_value(); // the CRC of what came before is known
  uint32_t previous = header ? header->crc : 0;
  uint64_t position = journal_file_header_size;
  newest_bytes_ = 0;

  // The furthest durable position that any record header from here on claims.
  auto claims = [&](uint64_t at) -> result<void> {
    while (at + journal_record_header_size_v1 <= size) {
      PESSOA_TRY(auto view, in.at(at, claims_chunk, claims_chunk));
      const auto header_size =
          at + view.size() < size ? journal_record_header_size : journal_record_header_size_v1;
      uint64_t i = 0;
      for (; i + header_size <= view.size(); i += 8)
        if (auto r = record_in(view.subspan(i))) durable = std::max(durable, r->durable_bytes);
      if (i == 0) break;
      at += i;
    }
    return {};
  };
  // Records that nothing has called durable yet: with whole headers, and the place for all their frames.
  std::vector<std::pair<journal_record, uint64_t>> open_round;
  auto accept_durable = [&] {
    auto known = open_round.begin();
    for (; known != open_round.end() && known->second < durable; ++known) {
      accept(known->first, number, known->second);
      newest_bytes_ = known->second + known->first.length;
    }
    open_round.erase(open_round.begin(), known);
  };
  // False when the journal ends within them: such records were never acknowledged.
  auto verify_rest = [&]() -> result<bool> {
    accept_durable();
    for (auto& [record, at] : open_round) {
      auto length = record.length - record.header_size();
      PESSOA_TRY(auto data, in.at(at + record.header_size(), length, claims_chunk));
      auto frames = frames_in(data, record.key, record);
      if (data.size() != length || !frames) {
        if (number == numbers_.back())
          dropped_ = joined("the records of ", to_string(record.key), " from offset ", record.base,
                            " on, in ", path(number), " at byte ", at);
        return false;
      }
      accept(record, number, at); // not into newest_bytes_: that it can be read does not make it durable
    }
    open_round.clear();
    return true;
  };
  if (!header) {
    PESSOA_CHECK(claims(0));
    if (durable == 0) return {}; // its creation was cut short
    check_length();
    doubt(number, 0);
  }
  bool asked = false;
  while (position < size) {
    PESSOA_TRY(auto data, bytes_at(position));
    auto record = record_in(data);
    bool chained = record && (!linked || record->previous_crc == previous);
    if (chained && record->length <= size - position) {
      durable = std::max(durable, record->durable_bytes);
      accept_durable();
      open_round.emplace_back(*record, position);
      previous = record->crc;
      linked = true;
      position += record->length;
      continue;
    }
    if (chained || position + journal_record_header_size > size) check_length();
    if (!asked) PESSOA_CHECK(claims(position));
    asked = true;
    PESSOA_TRY(auto goes_on, verify_rest());
    if (!goes_on || durable <= position) return {};
    if (chained) { // the header is whole, so it is known whose frames are damaged
      if (record->kind == journal_kind::frames)
        lost_[record->key].push_back({record->generation, record->end});
      previous = record->crc;
      position += record->length;
      continue;
    }
    doubt(number, position);
    linked = false;
    do
      position += 8;
    while (position < size && [&] {
      auto next = bytes_at(position);
      return next.ok() && !record_in(*next);
    }());
  }
  check_length();
  PESSOA_TRY([[maybe_unused]] auto whole, verify_rest());
  return {};
}

journal_frames journal_recovery::take(const partition_key& key) {
  journal_frames frames;
  if (!taken_.insert(key).second) return frames;
  if (!is_damage_accepted_) frames.damage = damage_;
  if (auto lost = lost_.find(key); lost != lost_.end()) frames.lost = lost->second;
  if (auto found = places_.find(key); found != places_.end())
    for (auto& place : found->second)
      if (auto read = read_frames(key, place, frames); !read.ok()) {
        frames.damage = read.error().message;
        break;
      }
  return frames;
}

std::vector<partition_key> journal_recovery::untaken() const {
  std::vector<partition_key> out;
  for (const auto& [key, places] : places_)
    if (!taken_.contains(key)) out.push_back(key);
  return out;
}

result<void> journal_recovery::read_frames(const partition_key& key, const place& at, journal_frames& into) {
  PESSOA_TRY(auto from, file(at.number));
  std::vector<uint8_t> data(at.length);
  PESSOA_TRY(auto got, from->read_at(at.position, data.data(), data.size()));
  data.resize(got);
  auto all = bytes::take(std::move(data));
  auto frames = frames_in(all, key, at);
  if (got != at.length || !frames) {
    into.lost.push_back({at.generation, at.end});
    return {};
  }
  size_t next = 0;
  for (auto& view : *frames) {
    into.entries.push_back({{all.slice(next + frame_header_size, view.header.batch_length),
                             view.header.append_time, view.header.durable_end},
                            view.header.generation});
    next += view.header.frame_length;
  }
  return {};
}

result<void> journal_recovery::remove(journal_manifest& manifest) {
  files_.clear();
  for (; !expected_.empty(); expected_.erase(expected_.begin()))
    PESSOA_CHECK(manifest.remove(expected_.begin()->first));
  // Oldest first and each durably: a later file may hold a `forget` for frames of an earlier one.
  while (!numbers_.empty()) {
    PESSOA_CHECK(env_->remove_file(path(numbers_.front())));
    PESSOA_CHECK(env_->sync_directory(directory_));
    numbers_.erase(numbers_.begin());
  }
  places_.clear();
  lost_.clear();
  damage_.reset();
  return {};
}

} // namespace pessoa::persistence
