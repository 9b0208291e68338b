// The part of topics/T/keys/K that the route for producing shares.
#pragma once

#include "pessoa/record.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

// Appends the records under the condition in the request's If-Match or If-None-Match.
reply append_to_key(const call& c, const std::string& key, const std::vector<client::record>& records,
                    const std::vector<std::string>& warnings);

} // namespace pessoa::console
