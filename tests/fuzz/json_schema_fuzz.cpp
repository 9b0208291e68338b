// Any text is refused as a JSON Schema, or has a normal form that it is compatible with; any two schemas can be compared.
// As data, it is refused or becomes one line that stays as it is.
//
// Input: a schema on each line. The first is also the reference "first" of the others.
#include "schema/base/text.hpp"
#include "services/registry/formats/parsed_schema.hpp"

using namespace pessoa;
using namespace pessoa::registry;

namespace {

bool becomes_one_line(std::string_view data) {
  static const auto any = parse_schema(schema_format::json, "true").value();
  std::string line, again;
  if (!any->decode(data, line)) return false;
  PESSOA_ASSERT(is_utf8(line) && line.find_first_of("\r\n") == std::string::npos, line);
  PESSOA_ASSERT(any->encode(line, "", again).ok() && again == line, line);
  return true;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(data), size};
  becomes_one_line(input);
  const auto lines = split_at(input, '\n');
  std::vector<dependency> references;
  schema_ptr previous;
  for (const auto& line : lines) {
    const auto schema = parse_schema(schema_format::json, line, references);
    if (!schema) {
      PESSOA_ASSERT(is_utf8(schema.error().message));
      continue;
    }
    PESSOA_ASSERT(becomes_one_line(line), line);
    const auto form = (*schema)->normal_form();
    if (form.size() > schema_bytes_max) continue;
    const auto normal = parse_schema(schema_format::json, form, references).value();
    PESSOA_ASSERT(normal->normal_form() == form, form);
    for (const auto& reason : normal->why_cannot_read(**schema))
      PESSOA_ASSERT(reason.starts_with("#: the comparison takes more"), reason);
    if (previous)
      for (const auto& reason : normal->why_cannot_read(*previous))
        PESSOA_ASSERT(is_utf8(reason) && reason.find(": ") != std::string::npos, reason);
    PESSOA_ASSERT(normal->outline(leeway::generated) == (*schema)->outline(leeway::generated), form);
    if (std::string stored; previous)
      if (const auto checked = previous->encode(line, "", stored, {.constraints = true}); !checked)
        PESSOA_ASSERT(is_utf8(checked.error().message));
    if (!previous) references.push_back({"first", line});
    previous = *schema;
  }
  return 0;
}
