// Commits through somebody else's REST catalog.
#pragma once

#include "pessoa/connect/settings.hpp"
#include "schema/http/http_transport.hpp"
#include "services/lake/catalog.hpp"

#include <functional>
#include <memory>
#include <string>

namespace pessoa::lake {

class rest_session;

// Reads the settings catalog, warehouse and login. `sign` adds the headers of SigV4 for a service; it is called only if the
// login asks for that.
using request_signer = std::function<result<void>(http_request& request, const std::string& service)>;
std::shared_ptr<rest_session> make_rest_session(connect::settings& given, request_signer sign);

// `location` is for a new table; if it is empty, the catalog chooses.
std::unique_ptr<catalog> make_rest_catalog(std::shared_ptr<rest_session> session, const std::string& space,
                                           const std::string& name, std::string location);

} // namespace pessoa::lake
