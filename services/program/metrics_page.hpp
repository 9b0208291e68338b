// Serves a worker's metrics over HTTP, with the pages of a node: /metrics, /livez and /readyz.
#pragma once

#include "node/http/http_server.hpp"
#include "schema/host_port.hpp"

#include <mutex>

namespace pessoa::program {

class metrics_page {
public:
  // For paths below /v1/. It runs on a thread of its own, one request at a time, and may block.
  using page_maker = std::function<node::http_reply(const node::http_request&)>;
  // With `tls`, the other pages need it; probes and metrics still answer without. Errors: those of listening.
  static result<std::unique_ptr<metrics_page>> start(const host_port& address, page_maker other_page = {},
                                                     std::shared_ptr<transport_security> tls = nullptr);

  [[nodiscard]] const std::string& address() const { return server_->address(); }
  // `not_ready`: the reason; empty if the worker is ready. From any thread.
  void update(std::string metrics, std::string not_ready);

private:
  std::mutex mutex_;
  std::string metrics_, not_ready_ = "starting";
  std::unique_ptr<network> network_ = make_system_network();
  std::shared_ptr<io_loop> page_loop_;                                 // null without other pages
  std::shared_ptr<io_loop> loop_ = network_->make_loop("pessoa-http"); // ends before the texts go
  std::unique_ptr<node::http_server> server_;
};

} // namespace pessoa::program
