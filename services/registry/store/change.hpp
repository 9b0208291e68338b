// The records of the schema store. docs/internals/formats/schema-store.md
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace pessoa::registry {

enum class compatibility : uint8_t {
  none,
  backward,
  backward_transitive,
  forward,
  forward_transitive,
  full,
  full_transitive
};
enum class write_mode : uint8_t { read_write, read_only, import };

// Confluent's names, such as "BACKWARD_TRANSITIVE" and "READONLY". They are read in any case.
std::string_view to_string(compatibility level);
std::string_view to_string(write_mode mode);
std::optional<compatibility> parse_compatibility(std::string_view name);
std::optional<write_mode> parse_write_mode(std::string_view name);

struct reference {
  std::string name, subject;
  int32_t version = 0; // in a request, -1 is the latest
  // Of that version when the reference was stored. A version's number is free again after a permanent deletion, an id never.
  int32_t id = 0;
  friend auto operator<=>(const reference&, const reference&) = default;
};

struct schema_text {
  schema_format format = schema_format::avro;
  std::string text;
  std::vector<reference> references = {};
  friend bool operator==(const schema_text&, const schema_text&) = default;
};

// Earlier releases have not recorded it.
enum class id_origin : uint8_t { unknown, assigned, imported };

// Records that were written with another store, or before this one had its schemas.
struct foreign_range {
  std::vector<int64_t> ends; // by partition; empty: all that a mirror copies
  // The ids up to this one mean the same there, except for the differing ones.
  int32_t last_shared_id = 0;
  std::set<int32_t> differing_ids = {};
  bool is_compared = false; // otherwise imported ids are taken to be those of the other store
  friend bool operator==(const foreign_range&, const foreign_range&) = default;
};

// The origin of the ids in one topic's records.
struct topic_provenance {
  std::vector<foreign_range> ranges;
  std::set<int32_t> foreign_ids;  // were written with another registry, at any offset
  std::optional<bool> is_trusted; // the user's word for the whole topic, which overrides the ranges
  friend bool operator==(const topic_provenance&, const topic_provenance&) = default;
};

// The steps of a change. Each states a result, so that applying it needs no judgement.
struct put_schema { // an id keeps its first schema
  int32_t id = 0;
  schema_text schema;
  id_origin origin = id_origin::unknown;
  uint32_t source_cluster = 0; // of an import from a mirror: see mirrored_cluster()
};
struct put_version {
  std::string subject;
  int32_t version = 0;
  int32_t id = 0;
  bool deleted = false;
};
struct remove_version {
  std::string subject;
  int32_t version = 0;
};
struct set_compatibility {
  std::string subject; // empty: the global level
  std::optional<compatibility> level;
};
struct set_mode {
  std::string subject; // empty: the global mode
  std::optional<write_mode> mode;
};
struct set_guarded { // a topic may have a setting that follows this subject
  std::string subject;
  bool guarded = false;
};
struct set_validation { // whether new schemas are checked strictly
  std::string subject;  // empty: the global setting
  std::optional<bool> validates;
};
struct set_fixed_scales { // whether a new version must keep the scales of decimals and the units of times
  std::string subject;    // empty: the global setting
  std::optional<bool> are_fixed;
};
struct set_provenance {
  std::string topic; // its id; or its name, if it did not exist yet
  topic_provenance known;
};
using step = std::variant<put_schema, put_version, remove_version, set_compatibility, set_mode, set_guarded,
                          set_validation, set_fixed_scales, set_provenance>;

struct change {
  int64_t revision = 0;
  std::string token; // by which its writer recognises it
  std::vector<step> steps;
  int64_t offset = 0; // of its record, once that is read
};

// Requires: all texts are UTF-8.
std::string encode_change(const change& what);
// None for a malformed record. Error: unsupported_version, for the format of a later release.
result<std::optional<change>> decode_change(std::string_view record);

} // namespace pessoa::registry
