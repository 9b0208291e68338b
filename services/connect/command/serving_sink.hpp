// A sink that has pages on the worker's HTTP listener.
#pragma once

#include "pessoa/connect/connector.hpp"
#include "schema/host_port.hpp"
#include "services/program/page_types.hpp"

#include <vector>

namespace pessoa::connect {

// A second base class of such a sink. The object that serves is not the one that writes.
class serving_sink {
public:
  virtual ~serving_sink() = default;
  // Returns warnings.
  virtual notes listen_on(const host_port& address) = 0;
  // Whether its readers send it a secret.
  [[nodiscard]] virtual bool takes_token() const = 0;
  // Answers for all serving sinks of the worker. It may block, and gets one request at a time.
  virtual program::page_reply serve(const program::page_request& request,
                                    const std::vector<serving_sink*>& all) = 0;
};

} // namespace pessoa::connect
