// The flags that protect an HTTP listener of the console, the registry or a worker. schema/exposure.hpp has the rule.
#pragma once

#include "schema/base/result.hpp"
#include "services/program/console.hpp"
#include "services/program/options.hpp"

#include <memory>

namespace pessoa {
class transport_security;
}

namespace pessoa::program {

struct served_tls {
  std::string certificate_file, key_file;
  bool insecure = false;
};

// --tls-cert, --tls-key and --insecure, which has that description.
void add_served_tls(const command& to, served_tls& into, const std::string& about_insecure);

// Null without a certificate. Errors: invalid_argument, invalid_config.
result<std::shared_ptr<transport_security>> make_tls(const served_tls& given);
// By the flag or by PESSOA_INSECURE. Error: invalid_argument.
result<bool> is_insecure(const console& term, const served_tls& given);

} // namespace pessoa::program
