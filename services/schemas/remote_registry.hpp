// Reads schemas from somebody else's registry, through Confluent's REST API.
#pragma once

#include "services/registry/record_codec.hpp"

namespace pessoa::schemas {

struct remote_registry {
  std::string
      url; // http or https, perhaps with a path; USER:PASSWORD@ in it is the login unless one is given below
  std::string user = {}, password = {};
  std::string ca_file = {};
};

// Sends nothing yet. No error ever shows the password. Error: invalid_argument (the URL).
client::result<std::shared_ptr<registry::schema_source>> make_remote_source(const remote_registry& where);

} // namespace pessoa::schemas
