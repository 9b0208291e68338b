// The five read-only routes of Iceberg's REST catalog.
#pragma once

#include "services/lake/lake.hpp"
#include "services/program/page_types.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::lake {

// The tables of one sink.
class served_tables {
public:
  virtual ~served_tables() = default;
  // Error: denied, with a message for the client.
  virtual result<void> admit(const program::page_request& request) = 0;
  [[nodiscard]] virtual const lake& place() const = 0;
  virtual result<std::vector<std::string>> table_names() = 0;
  // None: it is not one of these tables.
  virtual result<std::optional<table_metadata>> load(const std::string& name) = 0;
};

// Blocks. A request sees the tables of those sinks that admit it.
[[nodiscard]] program::page_reply answer_catalog_request(const program::page_request& request,
                                                         const std::vector<served_tables*>& all);

} // namespace pessoa::lake
