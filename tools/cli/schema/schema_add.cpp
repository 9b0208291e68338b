// pessoa schema add|check SUBJECT FILE
#include "tools/cli/schema/schema.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "services/registry/formats/doubts.hpp"
#include "services/registry/store/provenance_notes.hpp"
#include "tools/cli/command/input_file.hpp"

namespace pessoa::cli {

namespace {

using registry::schema_format;

struct registration_options : schema_verb_options {
  std::string subject, file;
  std::optional<schema_format> format;
  std::vector<registry::reference> references;
  std::optional<int32_t> version;
};

result<schema_format> format_of_file(const std::string& file) {
  if (const auto format = format_of_extension(file)) return *format;
  return error{ec::invalid_argument,
               "the name " + pessoa::quoted(file)
                   + " does not end in .avsc, .proto or .json: give --type avro, protobuf or json"};
}

result<registry::schema_text> read_schema(program::console& term, const registration_options& o) {
  PESSOA_TRY(const auto format, o.format ? result<schema_format>{*o.format} : format_of_file(o.file));
  PESSOA_TRY(auto text, read_file_or_input(term, o.file, registry::schema_bytes_max));
  return registry::schema_text{format, normalize_schema_text(format, std::move(text)), o.references};
}

int fail_to_read(program::console& term, const error& why) {
  if (why.code == ec::invalid_argument) return term.fail(why);
  return term.refuse(program::status_of(why.code), why.message,
                     why.code == ec::message_too_large ? "split it, and use --reference"
                                                       : "check the file's name and permissions");
}

// Avro schemas are often saved as .json too.
int fail_for_file(program::console& term, const registration_options& o, registry::refusal why) {
  if (why.code == registry::refusal_code::invalid_schema && !o.format
      && lower_case(o.file).ends_with(".json"))
    why.message += "; a .json file is read as JSON Schema, so Avro needs --type avro";
  return fail(term, why);
}

// About the change from `version`. The verdict itself reports whatever fails here.
std::vector<std::string> find_schema_doubts(const registry::store_view& view, const std::string& subject,
                                            const registry::schema_text& schema, int32_t version) {
  const auto found = view.state.find_version(subject, version);
  if (!found) return {};
  const auto former = view.cache.parsed(view.state, found->id);
  const auto next = registry::parse_candidate(view.state, schema);
  if (!former || !next || (*former)->format() != schema.format || schema.format == schema_format::protobuf)
    return {};
  return (schema.format == schema_format::avro
              ? registry::changed_avro_scales
              : registry::overlapping_json_branches)(*next->parsed, **former);
}

void warn_of_schema_doubts(program::console& term, const std::vector<std::string>& doubts) {
  for (const auto& each : doubts)
    term.warn("the compatibility rules do not cover " + each);
}

// While the user can still choose another schema.
void warn_of_dead_ends(program::console& term, const registry::store_view& view, const std::string& subject,
                       int32_t id) {
  using enum registry::compatibility;
  const auto parsed = view.cache.parsed(view.state, id);
  if (!parsed) return;
  const auto& schema = **parsed;
  if (!schema.check_message(""))
    term.warn("the schema defines no message, so it can be imported, but no record can have it");
  const auto level = view.state.level_of(subject);
  if (schema.format() == schema_format::json && view.state.subject(subject).version_numbers(false).size() == 1
      && level != none && level != forward && level != forward_transitive
      && registry::is_open_json_object(schema))
    term.warn(joined("the object is open, so at the level ", to_string(level),
                     " no later version can add a property. To allow that, set the level FORWARD; or delete "
                     "this version now, and add it with \"additionalProperties\": false"));
}

int register_schema(program::console& term, const registration_options& o) {
  const auto schema = read_schema(term, o);
  if (!schema) return fail_to_read(term, schema.error());
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  registry::store schemas{*cluster};
  const auto doubts =
      schemas.read([&](const registry::store_view& view) -> registry::outcome<std::vector<std::string>> {
        return find_schema_doubts(view, o.subject, *schema, registry::latest_version);
      });
  if (!doubts) return fail_for_file(term, o, doubts.error());
  const auto added = registry::register_schema(schemas, {o.subject, *schema});
  if (!added) return fail_for_file(term, o, added.error());
  if (added->is_new) warn_of_schema_doubts(term, *doubts);
  if (added->is_new)
    (void)schemas.recall([&](const registry::store_view& view) {
      warn_of_dead_ends(term, view, o.subject, added->id);
      return true;
    });
  if (o.as_json)
    term.data_line(program::print({{"subject", o.subject},
                                   {"version", added->version},
                                   {"id", added->id},
                                   {"created", added->is_new}}));
  else
    term.line(joined("the schema is ", added->is_new ? "" : "already ", "version ", added->version, " of ",
                     o.subject, ", with id ", added->id));
  return program::exit_ok;
}

struct verdict {
  std::string level;
  bool has_versions = false;
  std::vector<std::string> reasons, doubts;
};

int check_schema(program::console& term, const registration_options& o) {
  const auto schema = read_schema(term, o);
  if (!schema) return fail_to_read(term, schema.error());
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto found =
      registry::store{*cluster}.read([&](const registry::store_view& view) -> registry::outcome<verdict> {
        PESSOA_TRY(auto reasons, registry::incompatibilities(view, o.subject, *schema, o.version));
        return verdict{
            std::string{to_string(view.state.level_of(o.subject))},
            view.state.find_version(o.subject, registry::latest_version).ok(), std::move(reasons),
            find_schema_doubts(view, o.subject, *schema, o.version.value_or(registry::latest_version))};
      });
  if (!found) return fail_for_file(term, o, found.error());
  const bool is_compatible = found->reasons.empty();
  if (is_compatible) warn_of_schema_doubts(term, found->doubts);
  if (!found->has_versions) term.warn("subject " + o.subject + " has no version to compare with");
  if (o.as_json) {
    term.data_line(program::print({{"subject", o.subject},
                                   {"compatible", is_compatible},
                                   {"compatibility", found->level},
                                   {"reasons", found->reasons}}));
  } else {
    term.line(joined("the schema is ", is_compatible ? "" : "not ", "compatible with ", o.subject,
                     ", whose level is ", found->level));
    for (const auto& reason : found->reasons)
      term.line("  " + reason);
  }
  return is_compatible ? program::exit_ok : program::exit_failed;
}

void add_schema_file(program::command verb, registration_options& o) {
  add_subject_name(verb, o.subject).required();
  verb.add_text("FILE", o.file, "The schema; - is stdin").required();
  verb.add_parsed("--type", o.format, parse_schema_type,
                  "avro, protobuf or json (by the extension: .avsc, .proto, .json)");
  verb.add_each_taken(
      "--reference",
      [&o](const std::string& text) -> result<void> {
        PESSOA_TRY(auto next, parse_reference(text));
        o.references.push_back(std::move(next));
        return {};
      },
      "NAME=SUBJECT[:VERSION] of a type, import or $ref that another subject has; may be repeated");
}

} // namespace

void add_schema_registration(program::command schema, program::invocation& inv) {
  const auto o = std::make_shared<registration_options>();
  add_schema_file(add_schema_verb(schema, inv, "add", "Register a schema as a subject's next version", o,
                                  register_schema),
                  *o);
  const auto check = add_schema_verb(
      schema, inv, "check", "Tell whether a subject would take a schema, and why not", o, check_schema);
  add_schema_file(check, *o);
  check.add_parsed("--version", o->version, parse_schema_version,
                   "Compare only with this version: a number, or latest");
}

} // namespace pessoa::cli
