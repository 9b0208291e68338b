// Any text, and any descriptor, is refused or is a schema that equals its descriptor and reads its own data.
//
// Input: the text. It is also tried as the bytes of a descriptor.
#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "services/registry/formats/parsed_schema.hpp"

using namespace pessoa;
using namespace pessoa::registry;

namespace {

void check(std::string_view text) {
  const auto schema = parse_schema(schema_format::protobuf, text);
  if (!schema) {
    PESSOA_ASSERT(!schema.error().message.empty() && is_utf8(schema.error().message));
    return;
  }
  PESSOA_ASSERT((*schema)->why_cannot_read(**schema).empty());
  if (const auto descriptor = (*schema)->converted_text(true)) {
    const auto again = parse_schema(schema_format::protobuf, *descriptor);
    PESSOA_ASSERT(again.value()->normal_form() == (*schema)->normal_form());
    PESSOA_ASSERT(is_utf8((*again)->converted_text(false).value()));
  } else {
    PESSOA_ASSERT(is_utf8((*schema)->converted_text(false).value()));
  }
  std::string data, json;
  if ((*schema)->encode("{}", {}, data)) (*schema)->decode(data, json).value();
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(data), size};
  check(input);
  check(to_base64(input));
  return 0;
}
