#include "services/program/metrics_page.hpp"

namespace pessoa::program {

namespace {

node::http_reply make_page(const metrics_page::page_maker& make, const node::http_request& request) {
  try {
    return make(request);
  } catch (const std::exception& e) {
    return {500, std::string{"this page failed: "} + e.what() + '\n'};
  }
}

} // namespace

result<std::unique_ptr<metrics_page>> metrics_page::start(const host_port& address, page_maker other_page,
                                                          std::shared_ptr<transport_security> tls) {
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
  node::http_server_options options{address.host, address.port};
  options.security = std::move(tls);
  if (other_page) {
    page->page_loop_ = page->network_->make_loop("pessoa-pages");
    options.head_deadline = std::chrono::seconds{25}; // it covers the making of the page
    handlers.other_page = [&pages = *page->page_loop_, home = std::weak_ptr{page->loop_},
                           other_page](const node::http_request& request) {
      auto made = kj::newPromiseAndFulfiller<node::http_reply>();
      pages.post([other_page, request, home,
                  to = std::make_shared<decltype(made.fulfiller)>(kj::mv(made.fulfiller))]() mutable {
        auto reply = make_page(other_page, request);
        if (const auto loop = home.lock())
          loop->post([to = std::move(to), reply]() mutable { (*to)->fulfill(std::move(reply)); });
      });
      return kj::mv(made.promise);
    };
  }
  PESSOA_TRY(page->server_,
             node::http_server::start(*page->network_, page->loop_, std::move(handlers), options));
  return page;
}

void metrics_page::update(std::string metrics, std::string not_ready) {
  const std::lock_guard lock{mutex_};
  metrics_ = std::move(metrics);
  not_ready_ = std::move(not_ready);
}

} // namespace pessoa::program
