// A sink whose destination may hold a row twice if a snapshot sends it again.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

class appending_sink : public sink {
public:
  // Requires: a partition of the topic is open.
  [[nodiscard]] virtual result<bool> appends(const std::string& topic) const = 0;
};

} // namespace pessoa::connect
