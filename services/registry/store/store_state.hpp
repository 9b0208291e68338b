// The subjects and schemas that the store's changes add up to. It never parses a schema, so all releases agree on it.
#pragma once

#include "services/registry/refusal.hpp"
#include "services/registry/store/change.hpp"

#include <map>

namespace pessoa::registry {

inline constexpr int32_t latest_version = -1;

struct version_entry {
  int32_t id = 0;
  bool deleted = false; // softly: it can still be read on request
};

// It may have settings and no version.
struct subject_entry {
  std::map<int32_t, version_entry> versions;
  std::optional<compatibility> level;
  std::optional<write_mode> mode;
  bool guarded = false;
  std::optional<bool> validates;
  std::optional<bool> has_fixed_scales;
  // The revisions that gave it a version while all others were deleted: the first, and the latest. 0: none.
  int64_t first_created = 0, created = 0;

  // Ascending.
  [[nodiscard]] std::vector<int32_t> version_numbers(bool with_deleted) const;
};

struct subject_version {
  std::string subject;
  int32_t version = 0;
  int32_t id = 0;
  bool deleted = false;
};

struct id_entry {
  id_origin origin = id_origin::unknown;
  uint32_t source_cluster = 0;
  int64_t offset = 0; // of the record that has defined it
  std::string guid;
};

class store_state {
public:
  // Returns whether the change counts, which it does only with the next revision.
  bool apply(const change& next);
  // By its revision and token.
  [[nodiscard]] bool has_counted(const change& sent) const;

  [[nodiscard]] int64_t revision() const { return std::ssize(tokens_); }
  [[nodiscard]] int32_t highest_id() const { return schemas_.empty() ? 0 : schemas_.rbegin()->first; }
  // Every id that was ever used, also those whose versions are all removed.
  [[nodiscard]] const std::map<int32_t, schema_text>& schemas() const { return schemas_; }
  // The entry with the empty name has the global settings, and no version.
  [[nodiscard]] const std::map<std::string, subject_entry>& subjects() const { return subjects_; }
  // An empty entry if there is none.
  [[nodiscard]] const subject_entry& subject(const std::string& name) const;

  // The subject's own, else the global one, else BACKWARD and READWRITE.
  [[nodiscard]] compatibility level_of(const std::string& subject) const;
  [[nodiscard]] write_mode mode_of(const std::string& subject) const;
  [[nodiscard]] bool validates_new_schemas(const std::string& subject) const;
  [[nodiscard]] bool has_fixed_scales(const std::string& subject) const;

  // Requires: schemas() has the id.
  [[nodiscard]] const id_entry& about(int32_t id) const { return ids_.at(id); }
  // 0 if there is none.
  [[nodiscard]] int32_t id_of_guid(const std::string& guid) const;
  // By set_provenance::topic. An empty entry if there is none.
  [[nodiscard]] const topic_provenance& provenance_of(const std::string& topic) const;

  // Refusals: subject_not_found, version_not_found.
  [[nodiscard]] outcome<subject_version> find_version(const std::string& subject, int32_t version,
                                                      bool with_deleted = false) const;
  // In order of subject and version.
  [[nodiscard]] std::vector<subject_version> versions_with_id(int32_t id, bool with_deleted) const;
  // Whether some version, perhaps a softly deleted one, has this id.
  [[nodiscard]] bool is_in_use(int32_t id) const { return uses_.contains(id); }
  // The ids of the schemas that refer to this version and still have a version themselves, ascending.
  [[nodiscard]] std::vector<int32_t> referrers(const std::string& subject, int32_t version,
                                               bool with_deleted) const;

private:
  void take(const put_schema& next);
  void take(const put_version& next);
  void take(const remove_version& next);
  void take(const set_compatibility& next);
  void take(const set_mode& next);
  void take(const set_guarded& next);
  void take(const set_validation& next);
  void take(const set_fixed_scales& next);
  void take(const set_provenance& next);

  std::vector<std::string> tokens_; // by revision, from 1
  std::map<int32_t, schema_text> schemas_;
  std::map<std::string, subject_entry> subjects_;
  std::map<int32_t, size_t> uses_; // the number of versions by id
  std::map<int32_t, id_entry> ids_;
  std::map<std::string, int32_t> guids_;
  std::map<std::string, topic_provenance> provenance_;
  int64_t offset_ = 0; // of the last change
};

} // namespace pessoa::registry
