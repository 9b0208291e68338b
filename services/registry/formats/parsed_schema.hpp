// A schema of any format, once it is parsed: its identity, its compatibility with others, and its data as JSON.
#pragma once

#include "schema/base/result.hpp"
#include "schema/remedy_wording.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::registry {

inline constexpr size_t schema_bytes_max = size_t{1} << 20U;
inline constexpr size_t references_max = 100; // direct and indirect ones together
inline constexpr int nesting_max = 64;        // of a schema's text, and of data
inline constexpr size_t comparison_steps_max = 1'000'000;
inline constexpr size_t output_bytes_max = size_t{64} << 20U; // of one decoded or encoded record

enum class schema_format : uint8_t { avro, protobuf, json };

// "AVRO", "PROTOBUF", "JSON"
std::string_view to_string(schema_format format);
// In any case.
std::optional<schema_format> parse_schema_format(std::string_view name);

// The allowed differences between a registered schema and a client's form of it. Each level includes those before it.
enum class leeway : uint8_t {
  inlined,    // referenced Avro types are written out
  normalized, // the order of Protobuf's fields
  generated,  // whatever code generators add or move
};
// The parts of a schema, by their paths.
using schema_outline = std::map<std::string, std::string>;

// One of the faults that the error of encode() names.
struct located_fault {
  enum class kind : uint8_t { other, wrong_json_type, null_in_avro };
  std::string path; // ".items[2].price"
  std::string text; // as in the message, after the path
  kind is = kind::other;
};
using located_faults = std::vector<located_fault>;

// Of records that a format could store, but that are probably wrong.
struct record_checks {
  bool time_units = false;
  bool constraints = false; // of a JSON Schema; and in Avro, that only one branch of a union fits
  remedy_wording wording = remedy_wording::command;
  located_faults* faults = nullptr; // a refusal appends to it, in the order of its message
};

// Immutable; any thread may use it.
class parsed_schema {
public:
  parsed_schema() = default;
  parsed_schema(const parsed_schema&) = delete;
  parsed_schema& operator=(const parsed_schema&) = delete;
  virtual ~parsed_schema() = default;

  [[nodiscard]] virtual schema_format format() const = 0;
  // The same for schemas that differ only in spelling. It need not cover the referenced schemas, and is never stored.
  [[nodiscard]] virtual std::string normal_form() const = 0;
  // The same for schemas that differ only as far as `allowed` says.
  [[nodiscard]] virtual schema_outline outline(leeway allowed) const = 0;
  // Mistakes that other registries accept. Stored schemas may have them, and new ones may not. Error: invalid_argument.
  [[nodiscard]] virtual result<void> check_strictly() const { return {}; }
  // Why this schema cannot read data of `writer`, each as "PATH: REASON"; empty if it can. Requires: the same format.
  [[nodiscard]] virtual std::vector<std::string> why_cannot_read(const parsed_schema& writer) const = 0;

  // Appends one line of JSON for the bytes that follow the schema id. Error: invalid_record, with the path; `json` may
  // then have a partial tail.
  virtual result<void> decode(std::string_view data, std::string& json) const = 0;
  // The inverse. `message` names one of Protobuf's messages; empty: the first. Error: invalid_record, with the path.
  result<void> encode(std::string_view json, std::string_view message, std::string& data,
                      record_checks checks = {}) const {
    return append_encoded(json, message, data, checks);
  }
  // The constraints that encode() cannot check, each as "PATH: KEYWORD".
  [[nodiscard]] virtual std::vector<std::string> unchecked_constraints() const { return {}; }
  // Of a record's outermost object.
  [[nodiscard]] virtual std::vector<std::string> member_names(std::string_view message) const = 0;
  // Can encode() take this `message`? Error: invalid_argument, which lists the names.
  [[nodiscard]] virtual result<void> check_message(std::string_view message) const;

  // Whether it has timestamps without a zone. encode() takes an instant for these by its time in UTC.
  [[nodiscard]] virtual bool has_local_timestamps() const { return false; }

  // Protobuf has two spellings: text, and a descriptor in base64 (`serialized`). None: the registered text is the one asked for.
  [[nodiscard]] virtual std::optional<std::string> converted_text(bool /*serialized*/) const {
    return std::nullopt;
  }

private:
  virtual result<void> append_encoded(std::string_view json, std::string_view message, std::string& data,
                                      record_checks checks) const = 0;
};
using schema_ptr = std::shared_ptr<const parsed_schema>;

// A referenced schema, under the name that its user has for it: Avro's full name, an import's path, or a $ref.
struct dependency {
  std::string name;
  std::string_view text;
};

// `dependencies` has the direct and indirect references, each name once and after those that it needs. Opens no file or URL.
// Errors: message_too_large (above schema_bytes_max), invalid_argument (not a schema, or nested too deeply).
result<schema_ptr> parse_schema(schema_format format, std::string_view text,
                                const std::vector<dependency>& dependencies = {});

} // namespace pessoa::registry
