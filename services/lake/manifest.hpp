// Manifests and manifest lists of Iceberg's format version 2. Pure.
#pragma once

#include "services/lake/schema_json.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::lake {

// The sink knows two kinds: none, and one field with a day or an hour.
struct partitioning {
  enum class unit : uint8_t { none, day, hour };
  int32_t id = 0;
  unit by = unit::none;
  int32_t source_id = 0, field_id = 0;
  std::string name = {};

  [[nodiscard]] json fields_json() const;
  friend bool operator==(const partitioning&, const partitioning&) = default;
};

// The files of one partition have equal values of this.
struct partition_value {
  int32_t spec_id = 0;
  std::optional<int32_t> units = {}; // since 1970; none: NULL, or not partitioned
  friend auto operator<=>(const partition_value&, const partition_value&) = default;
};

// Each map is by field id. Bounds are in Iceberg's binary form.
struct column_statistics {
  std::map<int32_t, int64_t> values, nulls, nans;
  std::map<int32_t, std::string> lower_bounds, upper_bounds;
};

struct data_file {
  std::string path;
  bool is_deletes = false; // of positions
  partition_value partition = {};
  int64_t rows = 0, bytes = 0;
  column_statistics statistics = {};
};
using file_ptr = std::shared_ptr<const data_file>;

struct manifest_entry {
  enum class status : uint8_t { existing, added, deleted };
  status is = status::added;
  file_ptr file;
  // None of the three is inherited from the manifest list.
  int64_t snapshot_id = 0, sequence = 0, file_sequence = 0;

  [[nodiscard]] bool is_live() const { return is != status::deleted; }
};

struct manifest {
  std::string path;
  int64_t bytes = 0;
  int32_t spec_id = 0;
  bool has_deletes = false;
  int64_t snapshot_id = 0, sequence = 0; // of the commit that has added it
  std::vector<manifest_entry> entries = {};
};
using manifest_ptr = std::shared_ptr<const manifest>;

// `schema` is as in the table's metadata.
[[nodiscard]] std::string encode_manifest(const manifest& content, const json& schema,
                                          const partitioning& spec);
[[nodiscard]] std::string encode_manifest_list(const std::vector<manifest_ptr>& all,
                                               const std::vector<partitioning>& specs,
                                               std::map<std::string, std::string> properties);

// These two throw nlohmann's exceptions. Error: invalid_record. The manifests of a list lack their entries.
result<std::vector<manifest>> decode_manifest_list(std::string_view file);
// Error also: blocked, for equality deletes and for files that are not Parquet.
result<void> decode_manifest(std::string_view file, manifest& into);

} // namespace pessoa::lake
