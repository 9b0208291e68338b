#include "services/common/worker/metrics_page.hpp"

namespace pessoa::cli {

result<std::unique_ptr<metrics_page>> metrics_page::start(const host_port& address) {
  auto page = std::make_unique<metrics_page>();
  node::http_handlers handlers;
  handlers.metrics = [&shown = *page] {
    const std::lock_guard lock{shown.mutex_};
    return shown.metrics_;
  };
  handlers.why_not_ready = [&shown = *page] {
    const std::lock_guard lock{shown.mutex_};
    return shown.not_ready_.empty() ? std::vector<std::string>{} : std::vector{shown.not_ready_};
  };
  PESSOA_TRY(page->server_, node::http_server::start(*page->network_, page->loop_, std::move(handlers),
                                                     {address.host, address.port}));
  return page;
}

void metrics_page::update(std::string metrics, std::string not_ready) {
  const std::lock_guard lock{mutex_};
  metrics_ = std::move(metrics);
  not_ready_ = std::move(not_ready);
}

} // namespace pessoa::cli
