// Answers a request with an embedded file or through its route.
#pragma once

#include "tools/console/api/routes.hpp"

namespace pessoa::console {

class router {
public:
  // `sessions` outlives this. Without `dev`, the routes of a development cluster do not exist.
  router(console_settings settings, session_store& sessions, const std::shared_ptr<dev_commands>& dev);

  // Files and refusals, for which the head is enough. Does not block.
  [[nodiscard]] std::optional<response> answer_head(const request& head) const;
  // Requires: answer_head() has let it pass.
  [[nodiscard]] response handle(const request& whole) const;

private:
  [[nodiscard]] const route* find_route(const request& head) const;
  [[nodiscard]] response refuse_without_route(const request& head) const;
  [[nodiscard]] response list_routes() const;

  const console_settings settings_;
  session_store& sessions_;
  route_table routes_;
};

} // namespace pessoa::console
