#include "tools/cli/schema/schema.hpp"

#include "schema/base/crypto.hpp"
#include "services/program/values.hpp"

namespace pessoa::cli {

program::option add_subject_name(program::command verb, std::string& target, std::string about) {
  return verb.add_parsed(
      "SUBJECT,--subject", target,
      [](const std::string& text) -> result<std::string> {
        if (const auto checked = registry::check_subject_name(text); !checked)
          return error{ec::invalid_argument, checked.error().message};
        return text;
      },
      std::move(about));
}

int fail(program::console& term, const registry::refusal& why) {
  using enum registry::refusal_code;
  auto e = why.to_error();
  if (why.code == incompatible) e.hint = "change the schema, or set that level";
  if (why.code == invalid_schema || why.code == schema_too_large)
    e.hint = "check the file, its --type and its --reference flags";
  if (why.code == not_permitted) e.hint = "'pessoa schema mode --help' shows how to see and set the mode";
  return why.cause ? program::fail_at_runtime(term, e) : program::fail(term, e);
}

void add_schema(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("schema", "Schemas in Avro, Protobuf and JSON Schema, and their subjects");
  app.require_subcommand();
  add_schema_registration(app, inv);
  add_schema_listing(app, inv);
  add_schema_delete(app, inv);
  add_schema_settings(app, inv);
  add_schema_import(app, inv);
  add_schema_trust(app, inv);
}

} // namespace pessoa::cli
