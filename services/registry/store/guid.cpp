#include "services/registry/store/guid.hpp"

#include "services/registry/avro/logical_values.hpp"

#include <openssl/evp.h>

namespace pessoa::registry {

std::string guid_of(const schema_text& schema, std::string_view salt) {
  auto content = schema.text;
  for (const auto& each : schema.references) {
    content.append(each.name).append(each.subject);
    for (const unsigned shift : {24U, 16U, 8U, 0U})
      content += static_cast<char>(static_cast<uint32_t>(each.version) >> shift);
  }
  content += salt;
  // A context of its own, because a host's policy may ban MD5, which protects nothing here.
  static const auto* const md5 = EVP_MD_fetch(OSSL_LIB_CTX_new(), "MD5", "-fips");
  std::string digest(16, '\0');
  const int done = EVP_Digest(content.data(), content.size(), reinterpret_cast<unsigned char*>(digest.data()),
                              nullptr, md5, nullptr);
  PESSOA_ASSERT(done == 1);
  return avro::format_uuid(digest);
}

} // namespace pessoa::registry
