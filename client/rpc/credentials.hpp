// How a client's connections are encrypted and log in, from its settings.
#pragma once

#include "pessoa/settings.hpp"
#include "schema/seams/transport_security.hpp"

namespace pessoa::client {

struct credentials {
  std::shared_ptr<transport_security> transport; // null: plain text
  std::string mechanism;                         // empty: no password
  std::string user, password;
  std::string token_file = {};

  // Error: invalid_config.
  [[nodiscard]] result<std::string> read_token() const;
};

// Reads the files that the settings name. Error: invalid_config.
result<credentials> load_credentials(const settings& given);

} // namespace pessoa::client
