#include "services/registry/store/guid.hpp"

#include "services/registry/avro/logical_values.hpp"
#include "services/types/md5.hpp"

namespace pessoa::registry {

std::string guid_of(const schema_text& schema, std::string_view salt) {
  auto content = schema.text;
  for (const auto& each : schema.references) {
    content.append(each.name).append(each.subject);
    for (const unsigned shift : {24U, 16U, 8U, 0U})
      content += static_cast<char>(static_cast<uint32_t>(each.version) >> shift);
  }
  content += salt;
  return avro::format_uuid(types::md5_of(content));
}

} // namespace pessoa::registry
