#include "api/caller.hpp"

#include "schema/topic_config.hpp"

namespace pessoa::api {

namespace {

const char* name_of(client_protocol protocol) {
  switch (protocol) {
  case client_protocol::kafka:
    return "kafka";
  case client_protocol::rpc:
    return "rpc";
  case client_protocol::relay:
    return "forwarded rpc";
  case client_protocol::internal:
    break;
  }
  return "internal";
}

} // namespace

std::string caller::host() const { return "/" + address.substr(0, address.rfind(':')); }

std::string to_string(const caller& who) {
  return who.principal + " at " + who.address + " (" + name_of(who.protocol) + ", client "
         + pessoa::quoted(who.client_id) + ")";
}

} // namespace pessoa::api
