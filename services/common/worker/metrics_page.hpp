// Serves a worker's metrics over HTTP, with the pages of a node: /metrics, /livez and /readyz.
#pragma once

#include "node/http/http_server.hpp"
#include "schema/host_port.hpp"

#include <mutex>

namespace pessoa::cli {

class metrics_page {
public:
  // Errors: those of listening.
  static result<std::unique_ptr<metrics_page>> start(const host_port& address);

  [[nodiscard]] const std::string& address() const { return server_->address(); }
  // `not_ready`: the reason; empty if the worker is ready. From any thread.
  void update(std::string metrics, std::string not_ready);

private:
  std::mutex mutex_;
  std::string metrics_, not_ready_ = "starting";
  std::unique_ptr<network> network_ = make_system_network();
  std::shared_ptr<io_loop> loop_ = network_->make_loop("pessoa-http"); // ends before the texts go
  std::unique_ptr<node::http_server> server_;
};

} // namespace pessoa::cli
