// Any text is refused as an Avro schema, or has a normal form that means the same; any two schemas can be compared.
//
// Input: a schema on each line. The first is also a reference of the others.
#include "schema/base/text.hpp"
#include "services/registry/formats/parsed_schema.hpp"

using namespace pessoa;
using namespace pessoa::registry;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto lines = split_at({reinterpret_cast<const char*>(data), size}, '\n');
  schema_ptr previous;
  for (const auto& line : lines) {
    std::vector<dependency> references;
    auto schema = parse_schema(schema_format::avro, line);
    if (!schema) {
      references.push_back({"first", lines.front()});
      schema = parse_schema(schema_format::avro, line, references);
    }
    if (!schema) {
      PESSOA_ASSERT(is_utf8(schema.error().message));
      continue;
    }
    const auto& parsed = **schema;
    if (const auto strict = parsed.check_strictly(); !strict) PESSOA_ASSERT(is_utf8(strict.error().message));
    const auto form = parsed.normal_form();
    if (form.size() > schema_bytes_max) continue;
    const auto normal = parse_schema(schema_format::avro, form, references).value();
    PESSOA_ASSERT(normal->normal_form() == form, form);
    const auto own_reasons = parsed.why_cannot_read(parsed);
    PESSOA_ASSERT(normal->why_cannot_read(parsed) == own_reasons, form);
    // Only an alias that names another field keeps a schema from reading its own data.
    PESSOA_ASSERT(own_reasons.empty() || form.find("aliases") != std::string::npos, form);
    if (previous)
      for (const auto& reason : parsed.why_cannot_read(*previous))
        PESSOA_ASSERT(is_utf8(reason) && reason.find(": ") != std::string::npos, reason);
    previous = *schema;
  }
  return 0;
}
