// Decides requests against a state, without I/O. A decision has the answer, and the steps that make it true.
#pragma once

#include "services/registry/store/schema_cache.hpp"

namespace pessoa::registry {

struct store_view {
  const store_state& state;
  schema_cache& cache;
};

template <class T = std::monostate>
struct decision {
  T answer = {};
  std::vector<step> steps = {}; // empty: nothing changes
};

// A store draws its first id from here on. Other registries count from 1, so no record of theirs has such an id.
inline constexpr int32_t drawn_ids_min = 1 << 24;

struct registration {
  std::string subject;
  schema_text schema;
  std::optional<int32_t> id = {}, version = {}; // chosen by the caller, in mode IMPORT
  bool normalizes = false;                      // see leeway::normalized
  bool is_forced = false;                       // it need not be compatible
  std::vector<set_provenance> earlier_records =
      {};               // stored with the first schema: see find_earlier_records()
  int32_t first_id = 1; // for a store without schemas
};
struct registered {
  int32_t id = 0, version = 0;
  bool is_new = false; // the version
  std::vector<std::string> changed_scales =
      {}; // of a new version whose subject allows that; each is "PATH: REASON"
};

// Refusal: invalid_subject.
outcome<> check_subject_name(const std::string& subject);

// -- questions ---

// The subject's newest version with an equal schema, else with a generator's form of it. Refusals: subject_not_found,
// schema_not_found, and those of parse_candidate().
outcome<subject_version> look_up(const store_view& store, const std::string& subject,
                                 const schema_text& schema, bool with_deleted);

// Why the subject's level or its fixed scales refuse the schema; empty if they do not. It is compared with `version`, or without one as a
// registration would. Refusals: those of parse_candidate(); with a version also those of find_version().
outcome<std::vector<std::string>> incompatibilities(const store_view& store, const std::string& subject,
                                                    const schema_text& schema,
                                                    std::optional<int32_t> version);

// -- changes. Refusal of all: not_permitted, by the subject's mode ---

// Refusals: invalid_subject, incompatible, id_mismatch, and those of parse_candidate().
outcome<decision<registered>> decide_registration(const store_view& store, const registration& request);

// Deletes softly, or with `permanent` what was deleted softly before. Without a version: the whole subject and its
// settings. The answer has the versions. Refusals: reference_exists, and those of subjects and versions.
outcome<decision<std::vector<int32_t>>> decide_deletion(const store_state& state, const std::string& subject,
                                                        std::optional<int32_t> version, bool permanent);

// An empty subject means the global setting, and none removes a setting. The answer is the one in force before.
// Refusal: subject_not_found, if a subject has no setting to remove.
outcome<decision<compatibility>> decide_compatibility(const store_state& state, const std::string& subject,
                                                      std::optional<compatibility> level);
// Sets those of the two that are given. Without either, it removes both.
outcome<decision<compatibility>> decide_config(const store_state& state, const std::string& subject,
                                               std::optional<compatibility> level,
                                               std::optional<bool> validates);
// As decide_compatibility(), without an answer.
outcome<decision<>> decide_fixed_scales(const store_state& state, const std::string& subject,
                                        std::optional<bool> are_fixed);
// As decide_compatibility(). IMPORT needs `force` where there are versions.
outcome<decision<write_mode>> decide_mode(const store_state& state, const std::string& subject,
                                          std::optional<write_mode> mode, bool force);

} // namespace pessoa::registry
