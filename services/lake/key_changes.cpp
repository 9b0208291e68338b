#include "services/lake/key_changes.hpp"

#include "schema/base/result.hpp"
#include "services/lake/data_reader.hpp"

#include <functional>
#include <tuple>
#include <utility>

namespace pessoa::lake {

uint32_t key_changes::add_file(std::string path) {
  paths_.push_back(std::move(path));
  return static_cast<uint32_t>(paths_.size() - 1);
}

void key_changes::note(const client::received& record, uint32_t file, int64_t position) {
  changes_.push_back(
      {{key_hash::of(*record.key), record.timestamp_ms, record.partition, static_cast<uint32_t>(position)},
       file,
       static_cast<uint32_t>(changes_.size())});
}

bool key_changes::replaces(const key_entry& later, const key_entry& earlier, bool has_value) {
  client::key_places places;
  places.add(earlier.partition, has_value);
  places.add(later.partition, has_value);
  if (places.is_split()) split_key_ = places;
  return later.replaces(earlier);
}

void key_changes::drop(change& loser) {
  loser.has_lost = true;
  if (loser.file != tombstone) files_[loser.file]->kill(loser.entry.position);
}

void key_changes::keep_latest() {
  std::ranges::sort(changes_, {}, [](const change& each) { return std::tie(each.entry.key, each.number); });
  change* latest = nullptr;
  for (auto& each : changes_) {
    const bool is_rival = latest != nullptr && latest->entry.key == each.entry.key;
    if (is_rival)
      drop(replaces(each.entry, latest->entry, each.file != tombstone || latest->file != tombstone) ? *latest
                                                                                                    : each);
    if (!each.has_lost) latest = &each;
  }
  std::erase_if(changes_, [](const change& each) { return each.has_lost; });
}

void key_changes::compare_with_tombstones() {
  std::vector<key_entry> kept;
  auto next = tombstones_.begin();
  for (auto& each : changes_) {
    for (; next != tombstones_.end() && next->key < each.entry.key; ++next)
      kept.push_back(*next);
    if (next != tombstones_.end() && next->key == each.entry.key) {
      if (replaces(each.entry, *next, each.file != tombstone))
        ++next;
      else
        drop(each);
    }
    if (each.file == tombstone && !each.has_lost) kept.push_back(each.entry);
  }
  kept.insert(kept.end(), next, tombstones_.end());
  if (const auto count_max = entries_max_ / 4; kept.size() > count_max) {
    const auto end = kept.begin() + static_cast<std::ptrdiff_t>(count_max);
    std::ranges::nth_element(kept, end, std::greater{}, &key_entry::timestamp_ms);
    kept.erase(end, kept.end());
    std::ranges::sort(kept, {}, &key_entry::key);
  }
  tombstones_ = std::move(kept);
}

result<void> key_changes::index_file(const table& of, const row_layout& layout, content_file& file) {
  if (file.file->rows > UINT32_MAX)
    return connect::blocked(file.file->path + " has too many rows", "rewrite it as several files");
  const auto origins = layout.origin_layout();
  auto& runs = file.keys.emplace();
  std::vector<key_entry> entries;
  entries.reserve(std::min(entries_max_, static_cast<size_t>(file.file->rows)));
  return read_rows(of, *file.file, origins.columns(), [&](int64_t position, row& values) -> result<void> {
    if (const auto origin = origins.origin_of(values); origin.key && !file.is_dead(position))
      entries.push_back({key_hash::of(*origin.key), origin.timestamp_ms, origin.partition,
                         static_cast<uint32_t>(position)});
    if (entries.empty() || (entries.size() < entries_max_ && position + 1 < file.file->rows)) return {};
    PESSOA_TRY(runs.emplace_back(), key_run::write(runs_, entries));
    entries.clear();
    return {};
  });
}

result<void> key_changes::apply(const table& of, const row_layout& layout, table_content& content) {
  if (changes_.empty()) return {};
  files_.clear();
  for (const auto& path : std::exchange(paths_, {}))
    files_.push_back(&content.files().at(path));
  keep_latest();
  for (auto& [path, file] : content.files()) {
    if (std::ranges::count(files_, &file) > 0) continue;
    if (!file.keys) PESSOA_CHECK(index_file(of, layout, file));
    for (const auto& run : *file.keys) {
      key_run::cursor rows{*run};
      for (auto& each : changes_) {
        PESSOA_TRY(const auto* earlier, rows.find(each.entry.key));
        if (earlier == nullptr || file.is_dead(earlier->position)) continue;
        if (replaces(each.entry, *earlier, true))
          file.kill(earlier->position);
        else
          drop(each);
      }
    }
  }
  compare_with_tombstones();
  changes_ = {};
  return {};
}

} // namespace pessoa::lake
