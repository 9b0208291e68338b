// One version of a table's metadata file. It stays JSON, so that the members of other writers are kept. Pure.
#pragma once

#include "services/lake/manifest.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::lake {

// The properties that the sink keeps in a table. The offsets and the id of the commit are in each of its snapshots too.
inline constexpr const char *topic_property = "pessoa.topic", *rows_property = "pessoa.rows",
                            *commits_property = "pessoa.commits", *epoch_property = "pessoa.epoch",
                            *offsets_property = "pessoa.offsets", *commit_id_property = "pessoa.commit",
                            *selected_property = "pessoa.selected", *starts_property = "pessoa.starts",
                            *dead_since_property = "pessoa.dead-since";
// The values of rows_property.
inline constexpr const char *latest_rows = "latest", *all_rows = "all";

// The value of dead_since_property while no data file has a deleted or replaced row.
inline constexpr const char* no_dead_rows = "none";
// Of the answers of a store or a catalog.
inline constexpr size_t metadata_bytes_max = 256 << 20;

// The next offset, by topic id and partition.
using table_offsets = std::map<std::string, std::map<int32_t, int64_t>>;
[[nodiscard]] std::string encode_offsets(const table_offsets& offsets);

// The functions throw nlohmann's exceptions if the document lacks what the format requires.
struct table_metadata {
  json document;
  std::string path;   // of its file
  int64_t number = 0; // of that file, in a table without a catalog
  size_t bytes = 0;

  // Empty if it is not set.
  [[nodiscard]] std::string property(const char* name) const;
  // None also if it is no whole number, or below 0.
  [[nodiscard]] std::optional<int64_t> number_property(const char* name) const;
  [[nodiscard]] int64_t epoch() const;
  [[nodiscard]] const json& schema() const;
  // Error: blocked, for a partitioning that the sink cannot write.
  result<std::vector<partitioning>> specs() const;
  // Both are null if there is none.
  [[nodiscard]] const json* find_snapshot(const json& id) const;
  [[nodiscard]] const json* current_snapshot() const;
  [[nodiscard]] bool has_commit(const std::string& id) const;
  // Error: blocked, if the table was rolled back.
  result<table_offsets> offsets() const;
  // The log starts above 0 when the table was created. It never needed the records before them.
  [[nodiscard]] table_offsets starts() const;

  // The property by which the table's owner forbids expiry and the deletion of files, as "NAME=VALUE". Else empty.
  [[nodiscard]] std::string protection() const;
  // For which the table's owner wants its snapshots kept.
  [[nodiscard]] std::optional<int64_t> snapshot_age_ms() const;
  // The snapshots that were replaced before `cutoff_ms`, and that no tag, branch or property keeps.
  [[nodiscard]] std::vector<int64_t> expired_snapshots(int64_t cutoff_ms, int64_t now_ms) const;
};

// A table without a snapshot. The columns have their ids.
[[nodiscard]] json new_metadata(const std::string& uuid, const std::string& location, const fields& columns,
                                int32_t last_column_id, const json& properties, int64_t now_ms);

// Does what a REST catalog does with the `updates` of a commit, as far as the sink uses them.
void apply_updates(json& document, const json& updates, int64_t now_ms);

} // namespace pessoa::lake
