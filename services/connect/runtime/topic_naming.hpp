// A connector whose settings tell, without a connection, which topics it uses beside a sink's `topics`.
#pragma once

#include <string>
#include <vector>

namespace pessoa::connect {

// A second base class of such a connector.
class topic_naming {
public:
  virtual ~topic_naming() = default;
  // A source writes them, and a sink reads them. * stands for text that only the other system knows.
  [[nodiscard]] virtual std::vector<std::string> named_topics() const = 0;
};

} // namespace pessoa::connect
