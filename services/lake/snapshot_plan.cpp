#include "services/lake/snapshot_plan.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace pessoa::lake {

namespace {

constexpr size_t full_manifest_entries = 1024, small_manifests_max = 8;

// Entries can share a manifest if they agree in the partitioning and in being deletes.
using manifest_kind = std::pair<int32_t, bool>;

size_t count_live(const manifest& of) {
  return static_cast<size_t>(std::ranges::count_if(of.entries, &manifest_entry::is_live));
}

class summary_counts {
public:
  void add(const char* verb, const data_file& file) {
    const std::string word = verb;
    // Iceberg says "deleted" of data, and "removed" of the rest.
    const auto data_word = word == "removed" ? "deleted" : word;
    counts_[file.is_deletes ? word + "-delete-files" : data_word + "-data-files"] += 1;
    counts_[file.is_deletes ? word + "-position-deletes" : data_word + "-records"] += file.rows;
    counts_[word + "-files-size"] += file.bytes;
  }

  [[nodiscard]] json to_json(const char* operation) const {
    json out{{"operation", operation}};
    for (const auto& [name, count] : counts_)
      out[name] = std::to_string(count);
    return out;
  }

private:
  std::map<std::string, int64_t> counts_{{"total-records", 0},          {"total-data-files", 0},
                                         {"total-delete-files", 0},     {"total-position-deletes", 0},
                                         {"total-equality-deletes", 0}, {"total-files-size", 0}};
};

} // namespace

snapshot_plan plan_snapshot(const std::vector<manifest_ptr>& before, const file_changes& changes,
                            int64_t snapshot_id, int64_t sequence) {
  using status = manifest_entry::status;
  snapshot_plan out;
  summary_counts counts;
  std::map<manifest_kind, size_t> small;
  for (const auto& each : before)
    if (count_live(*each) < full_manifest_entries) ++small[{each->spec_id, each->has_deletes}];

  std::map<manifest_kind, std::vector<manifest_entry>> carried;
  const auto goes = [&](const manifest_entry& entry) {
    return entry.is_live() && changes.removed.contains(entry.file->path);
  };
  for (const auto& each : before) {
    const manifest_kind kind{each->spec_id, each->has_deletes};
    const auto live = count_live(*each);
    const bool is_rewritten = std::ranges::any_of(each->entries, goes)
                              || (live < full_manifest_entries && small[kind] + 1 >= small_manifests_max);
    if (!is_rewritten && live > 0) out.kept.push_back(each);
    for (auto entry : each->entries) {
      if (!entry.is_live()) continue;
      counts.add(goes(entry) ? "removed" : "total", *entry.file);
      entry.is = goes(entry) ? status::deleted : status::existing;
      if (!entry.is_live()) {
        entry.snapshot_id = snapshot_id;
        auto file = *entry.file;
        file.statistics = {}; // its bounds may be values of erased rows
        entry.file = std::make_shared<const data_file>(std::move(file));
      }
      if (is_rewritten) carried[kind].push_back(std::move(entry));
    }
  }
  for (const auto& file : changes.added) {
    counts.add("added", *file);
    counts.add("total", *file);
    carried[{file->partition.spec_id, file->is_deletes}].push_back(
        {status::added, file, snapshot_id, sequence, sequence});
  }

  // Old files rarely change, so they fill the manifests that stay.
  for (auto& [kind, entries] : carried) {
    std::ranges::stable_sort(entries, {}, [](const auto& entry) {
      return std::pair{!entry.is_live(), entry.sequence};
    });
    for (size_t i = 0; i < entries.size(); ++i) {
      if (i % full_manifest_entries == 0)
        out.written.push_back({"", 0, kind.first, kind.second, snapshot_id, sequence});
      out.written.back().entries.push_back(std::move(entries[i]));
    }
  }
  const bool only_appends =
      changes.removed.empty() && std::ranges::none_of(changes.added, &data_file::is_deletes);
  out.summary = counts.to_json(only_appends ? "append" : changes.keeps_rows ? "replace" : "overwrite");
  return out;
}

} // namespace pessoa::lake
