// Folds the records of a `_schemas` topic of Confluent's registry or of Karapace.
#pragma once

#include "services/registry/store/change.hpp"

#include <map>
#include <set>

namespace pessoa::registry {

struct foreign_version {
  int32_t id = 0;
  schema_text schema; // the ids of its references are 0 where their targets were not known yet
  bool deleted = false;
  bool has_rules = false, has_metadata = false;
};

// All that has been stored under one subject and version.
struct foreign_slot {
  std::optional<foreign_version> present; // none: deleted permanently
  std::set<int32_t> ids;                  // also former ones, unless compaction has removed them
};

struct foreign_config {
  std::optional<compatibility> level;
  bool has_rules = false;
  std::vector<std::string> other_settings = {}; // their names
};

// Keys are compared by their meaning. One version's key has had several spellings, and compaction keeps a record for each.
class foreign_topic {
public:
  using version_key = std::pair<std::string, int32_t>;

  // In the order of offsets.
  void take(int64_t offset, std::optional<std::string_view> key, std::optional<std::string_view> value);

  [[nodiscard]] const std::map<version_key, foreign_slot>& versions() const { return versions_; }
  // By subject; the empty one is the global level.
  [[nodiscard]] const std::map<std::string, foreign_config>& configs() const { return configs_; }
  // The last schema of each id of the default context, also of those whose versions are gone.
  [[nodiscard]] const std::map<int32_t, schema_text>& schemas() const { return schemas_; }
  // "offset N: REASON" for each record that was not understood, unless a later one has replaced it.
  [[nodiscard]] std::vector<std::string> invalid_records() const;
  [[nodiscard]] bool has_valid_records() const { return has_valid_records_; }
  [[nodiscard]] bool has_associations() const { return has_associations_; }

private:
  void put(const version_key& key, std::optional<foreign_version> next);
  void delete_subject(const std::string& subject, int32_t last_version);
  void clear_deleted(const std::string& subject);

  std::map<version_key, foreign_slot> versions_;
  std::map<std::string, foreign_config> configs_;
  std::map<int32_t, schema_text> schemas_;
  std::map<std::string, std::pair<int64_t, std::string>> invalid_; // by the meaning of the key
  bool has_valid_records_ = false, has_associations_ = false;
};

// Such as ":.eu:orders-value".
inline bool is_in_context(std::string_view subject) { return subject.starts_with(":."); }

} // namespace pessoa::registry
