#include "tools/console/registry/answers.hpp"

namespace pessoa::console::rest {

namespace {

using registry::schema_format;

outcome<std::string> text_of(const registry::known_schema& schema, text_form form) {
  const auto& source = schema.source;
  if (form == text_form::resolved && source.format == schema_format::avro && !source.references.empty())
    return refusal{refusal_code::unsupported_rules,
                   "this registry does not support the format resolved; fetch the references instead"};
  if (source.format != schema_format::protobuf) return source.text;
  const bool serialized = form == text_form::serialized;
  if (schema.parsed) return (*schema.parsed)->converted_text(serialized).value_or(source.text);
  // An imported schema need not be one that we can parse.
  if (serialized) return schema.parsed.error();
  return source.text;
}

outcome<program::json> with_schema(program::json out, const registry::known_schema& schema, text_form form) {
  out["guid"] = schema.guid;
  if (schema.source.format != schema_format::avro) out["schemaType"] = to_string(schema.source.format);
  for (const auto& each : schema.source.references)
    out["references"].push_back({{"name", each.name}, {"subject", each.subject}, {"version", each.version}});
  PESSOA_TRY(out["schema"], text_of(schema, form));
  return out;
}

} // namespace

outcome<program::json> version_json(const registry::store_view& store, const registry::subject_version& which,
                                    text_form form) {
  const auto source = store.state.schemas().find(which.id);
  if (source == store.state.schemas().end())
    return refusal{refusal_code::schema_not_found, "the store has no schema " + std::to_string(which.id)};
  registry::known_schema schema{which.id, source->second, true, {}, store.state.about(which.id).guid};
  if (schema.source.format == schema_format::protobuf)
    schema.parsed = store.cache.parsed(store.state, which.id);
  program::json out{
      {"subject", which.subject}, {"version", which.version}, {"id", which.id}, {"deleted", which.deleted}};
  return with_schema(std::move(out), schema, form);
}

} // namespace pessoa::console::rest
