#include "node/http/http_server.hpp"

#include "node/metrics/metrics.hpp"
#include "node/stream/foreign_protocol.hpp"
#include "node/stream/linger.hpp"
#include "schema/base/assert.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>

namespace pessoa::node {

namespace {

constexpr duration last_words_patience = std::chrono::seconds{1};
// An election or a change of leaders makes a node unready for some milliseconds, so /readyz looks again before it
// answers 503: for 600 ms in all, which is below the timeout of common probes, one second.
constexpr duration readiness_retry_pause = std::chrono::milliseconds{50};
constexpr int readiness_retries = 12;

kj::Duration to_kj(duration d) { return d.count() * kj::NANOSECONDS; }

std::vector<std::string> why_not_ready(const http_request& request, const http_handlers& handlers) {
  auto reasons = handlers.why_not_ready();
  if (request.query.starts_with("in-sync") && handlers.why_not_in_sync)
    for (auto& reason : handlers.why_not_in_sync())
      reasons.push_back(std::move(reason));
  return reasons;
}

http_reply list_of(std::vector<std::string> problems, const char* fine) {
  if (problems.empty()) return {200, std::string{fine} + "\n"};
  std::string body;
  for (auto& p : problems)
    body += p + "\n";
  return {503, body};
}

// A connection: reads one head, writes one answer.
class exchange {
public:
  exchange(acceptor::connection accepted, io_loop& loop, const http_handlers& handlers,
           const http_server_options& options)
      : stream_(kj::mv(accepted.stream)), origin_(kj::mv(accepted)), loop_(loop), handlers_(handlers),
        options_(options) {}

  kj::Promise<void> run() {
    auto head = read_head().exclusiveJoin(
        loop_.timer().afterDelay(to_kj(options_.head_deadline)).then([this]() -> std::string {
          if (head_.empty()) return {}; // an idle connection, as browsers open them ahead
          return to_text({408, "the request did not come in time\n"}, false);
        }));
    return head
        .then([this](std::string answer) -> kj::Promise<void> {
          if (answer.empty()) return kj::READY_NOW;
          answer_ = std::move(answer);
          return stream_->write(answer_.data(), answer_.size()).then([this] {
            stream_->shutdownWrite();
            return linger(*stream_, loop_.timer(), last_words_patience);
          });
        })
        .exclusiveJoin(loop_.timer().afterDelay(to_kj(options_.connection_deadline)));
  }

private:
  // The answer's text; empty when the client has gone.
  kj::Promise<std::string> read_head() {
    return stream_->tryRead(buffer_, 1, sizeof buffer_)
        .then([this](size_t count) -> kj::Promise<std::string> {
          if (count == 0) return std::string{};
          head_.append(reinterpret_cast<const char*>(buffer_), count);
          if (!may_begin_http(head_)) return refuse_stranger();
          if (auto bytes = http_head_bytes(head_); bytes && *bytes <= http_head_bytes_max)
            return answer(*bytes);
          if (head_.size() > http_head_bytes_max)
            return to_text({431, "the request's headers exceed 16 KiB\n"}, false);
          return read_head();
        });
  }

  kj::Promise<std::string> answer(size_t head_bytes) {
    auto parsed = parse_http_request(std::string_view{head_}.substr(0, head_bytes));
    if (auto* refusal = std::get_if<http_reply>(&parsed)) return to_text(*refusal, false);
    auto& request = std::get<http_request>(parsed);
    if (handlers_.other_page && request.path.starts_with("/v1/")
        && (request.method == "GET" || request.method == "HEAD")) {
      const bool head_only = request.method == "HEAD";
      if (options_.security && !origin_.encrypted)
        return to_text({403, "this page is served only over https\n"}, head_only);
      return handlers_.other_page(request).then(
          [head_only](const http_reply& reply) { return to_text(reply, head_only); });
    }
    if (request.path != "/metrics" || !handlers_.admit_to_metrics) return answer_admitted(std::move(request));
    return handlers_.admit_to_metrics(request, origin_)
        .then([this, request](const std::optional<http_reply>& refusal) -> kj::Promise<std::string> {
          if (refusal) return to_text(*refusal, request.method == "HEAD");
          return answer_admitted(request);
        });
  }

  kj::Promise<std::string> answer_admitted(http_request request) {
    auto looked_up = request.path == "/metrics" && handlers_.before_metrics
                         ? kj::evalNow([this] { return handlers_.before_metrics(); })
                         : kj::Promise<void>{kj::READY_NOW};
    int retries = request.path == "/readyz" ? readiness_retries : 0;
    return looked_up.catch_([](kj::Exception&&) {}).then([this, request = std::move(request), retries] {
      return page(request, retries);
    });
  }

  kj::Promise<std::string> page(const http_request& request, int retries) {
    auto reply = answer_http(request, handlers_);
    if (reply.status != 503 || retries == 0) return to_text(reply, request.method == "HEAD");
    return loop_.timer().afterDelay(to_kj(readiness_retry_pause)).then([this, request, retries] {
      return page(request, retries - 1);
    });
  }

  std::string refuse_stranger() {
    byte_view seen = as_bytes(head_);
    auto spoken = recognise(seen);
    std::string what = spoken != foreign_protocol::unknown ? name_of(spoken) : "no HTTP";
    options_.on_refused(origin_.peer, {ec::wrong_protocol, "the peer speaks " + what + " (" + quoted(seen)
                                                               + "), but this port speaks HTTP"});
    auto hint = options_.rpc_hint.empty() ? std::string{} : "; " + options_.rpc_hint;
    return to_text({400, "this port speaks HTTP" + hint + "\n"}, false);
  }

  kj::Own<kj::AsyncIoStream> stream_;
  const acceptor::connection origin_; // without its stream
  io_loop& loop_;
  const http_handlers& handlers_;
  const http_server_options& options_;
  std::string head_, answer_;
  kj::byte buffer_[2048];
};

kj::Promise<void> serve_accepted(acceptor::connection accepted, io_loop& loop, const http_handlers& handlers,
                                 const http_server_options& options) {
  auto connection = kj::heap<exchange>(kj::mv(accepted), loop, handlers, options);
  auto run = kj::evalNow([&] { return connection->run(); });
  return run.attach(kj::mv(connection));
}

} // namespace

http_reply answer_http(const http_request& request, const http_handlers& handlers) {
  if (request.method != "GET" && request.method != "HEAD")
    return {405, "only GET and HEAD\n", "text/plain; charset=utf-8", "GET, HEAD"};
  try {
    if (request.path == "/livez") return list_of(handlers.why_not_live(), "live");
    if (request.path == "/readyz") return list_of(why_not_ready(request, handlers), "ready");
    if (request.path == "/metrics") return {200, handlers.metrics(), metrics_registry::content_type};
    if (request.path == "/") return {200, "pessoa: /livez /readyz /metrics\n"};
  } catch (const std::exception& e) {
    return {500, std::string{"this page failed: "} + e.what() + "\n"};
  }
  return {404, "no such page; there are / /livez /readyz /metrics\n"};
}

kj::Promise<void> serve_http(kj::Own<kj::AsyncIoStream> stream, std::string peer, io_loop& loop,
                             const http_handlers& handlers, const http_server_options& options) {
  acceptor::connection accepted{kj::mv(stream), std::move(peer), {}};
  if (!options.security) return serve_accepted(kj::mv(accepted), loop, handlers, options);
  return loop.timer()
      .timeoutAfter(to_kj(options.head_deadline), options.security->accept(kj::mv(accepted)))
      .then(
          [&](acceptor::connection known) { return serve_accepted(kj::mv(known), loop, handlers, options); });
}

class http_server::room final : kj::TaskSet::ErrorHandler {
public:
  room(io_loop& loop, std::shared_ptr<listening_socket> socket, http_handlers handlers,
       http_server_options options)
      : loop_(loop), handlers_(std::move(handlers)), options_(std::move(options)),
        from_(loop.accept_from(std::move(socket))), tasks_(*this) {
    accepting_ = accept_more().eagerlyEvaluate([this](kj::Exception&& e) {
      options_.on_refused("any client", {ec::internal, std::string{e.getDescription().cStr()}});
    });
  }

private:
  // A client may close the connection at any time.
  void taskFailed(kj::Exception&&) override {}

  kj::Promise<void> accept_more() {
    return from_->accept().then([this](acceptor::connection accepted) {
      if (open_ >= options_.connections_max) {
        options_.on_refused(accepted.peer,
                            {ec::overloaded, "there are " + std::to_string(open_)
                                                 + " HTTP connections, this listener's limit"});
      } else {
        ++open_;
        auto counted = kj::defer([this] { --open_; });
        tasks_.add(serve_http(kj::mv(accepted.stream), accepted.peer, loop_, handlers_, options_)
                       .attach(kj::mv(counted)));
      }
      return accept_more();
    });
  }

  io_loop& loop_;
  const http_handlers handlers_;
  const http_server_options options_;
  kj::Own<acceptor> from_;
  size_t open_ = 0;
  kj::Promise<void> accepting_ = nullptr;
  kj::TaskSet tasks_;
};

result<std::unique_ptr<http_server>> http_server::start(network& net, std::shared_ptr<io_loop> loop,
                                                        http_handlers handlers, http_server_options options) {
  PESSOA_TRY(auto socket, net.listen(options.host, options.port));
  return start(std::move(socket), std::move(loop), std::move(handlers), std::move(options));
}

std::unique_ptr<http_server> http_server::start(std::shared_ptr<listening_socket> socket,
                                                std::shared_ptr<io_loop> loop, http_handlers handlers,
                                                http_server_options options) {
  PESSOA_ASSERT(socket && loop && handlers.why_not_live && handlers.why_not_ready && handlers.metrics
                && options.on_refused);
  std::unique_ptr<http_server> out{new http_server{*loop, socket->port(), socket->address()}};
  out->room_ = std::make_shared<std::unique_ptr<room>>();
  loop->post([&l = *loop, place = out->room_, socket = std::move(socket), handlers = std::move(handlers),
              options = std::move(options)]() mutable {
    *place = std::make_unique<room>(l, std::move(socket), std::move(handlers), std::move(options));
  });
  return out;
}

void http_server::stop(std::function<void()> done) {
  PESSOA_ASSERT(!stopped_, "stopped twice");
  stopped_ = true;
  loop_.post([place = room_, done = std::move(done)] {
    *place = nullptr;
    done();
  });
}

http_server::~http_server() {
  if (stopped_) return;
  loop_.post([place = std::move(room_)] { *place = nullptr; });
}

} // namespace pessoa::node
