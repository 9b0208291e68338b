#include "services/types/md5.hpp"

#include "schema/base/assert.hpp"

#include <openssl/evp.h>

namespace pessoa::types {

std::string md5_of(std::string_view data) {
  // A context of its own, because a host's policy may ban MD5.
  static const auto* const md5 = EVP_MD_fetch(OSSL_LIB_CTX_new(), "MD5", "-fips");
  std::string digest(16, '\0');
  const int done = EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(digest.data()),
                              nullptr, md5, nullptr);
  PESSOA_ASSERT(done == 1);
  return digest;
}

} // namespace pessoa::types
