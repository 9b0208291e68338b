// Kafka's client properties, in Java's and librdkafka's names, as far as they say how to connect and to log in.
//
// A property about security is used or refused. All others are ignored, so that a client's file can be used as it is.
#pragma once

#include "schema/base/result.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::mirror {

// Certificates or a key: the content of a file, or a property's value.
struct key_material {
  std::string origin; // the property's name, and the file's; empty: not given
  std::string data;
};

struct source_tls_settings {
  key_material authorities; // without them, the system's
  std::string authorities_password;
  key_material certificate, key; // a key store is both
  std::string store_password, key_password;
  bool checks_host_name = true;
  bool allows_tls12 = true, allows_tls13 = true;
};

struct source_login {
  std::string mechanism; // PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512
  std::string user, password;
};

struct source_settings {
  std::string client_id = "pessoa-mirror";
  std::optional<source_tls_settings> tls;
  std::optional<source_login> login;
};

// Also reads the files that the properties name. Errors: invalid_config, with a remedy and without a secret.
result<source_settings> parse_source_settings(std::string_view properties);

} // namespace pessoa::mirror
