// Owners of OpenSSL's objects, for the sources of this folder.
#pragma once

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>

namespace pessoa::tls {

template <auto Free>
struct release {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
template <class T, auto Free>
using owned = std::unique_ptr<T, release<Free>>;

using key_ptr = owned<EVP_PKEY, EVP_PKEY_free>;
using certificate_ptr = owned<X509, X509_free>;
using bio_ptr = owned<BIO, BIO_free>;
using session_ptr = owned<SSL, SSL_free>;
using context_ptr = std::shared_ptr<SSL_CTX>;

// The oldest reason in this thread's queue, which it empties.
inline std::string last_reason() {
  const char* reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown reason";
}

inline std::string text_in(BIO* memory) {
  char* data = nullptr;
  const auto size = BIO_get_mem_data(memory, &data);
  return size > 0 ? std::string{data, static_cast<size_t>(size)} : "";
}

} // namespace pessoa::tls
