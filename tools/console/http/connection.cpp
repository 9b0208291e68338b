#include "tools/console/http/connection.hpp"

#include "node/stream/byte_budget.hpp"
#include "node/stream/linger.hpp"
#include "schema/base/text.hpp"
#include "tools/console/http/request_parser.hpp"

#include <fmt/format.h>

#include <semaphore>

namespace pessoa::console {

namespace {

using node::byte_budget;

constexpr kj::Duration caller_timeout = 30 * kj::SECONDS; // for a head, a body, or one write
constexpr kj::Duration queue_timeout = 120 * kj::SECONDS; // for room in the budget of bodies
constexpr size_t body_budget_bytes = 16U << 20U, response_budget_bytes = 32U << 20U;
// Smaller messages need no budget, so stalled callers cannot lock out the others.
constexpr size_t unbudgeted_bytes_max = 64U << 10U;
// A connection beyond the limit is refused when none has got its turn for this long.
constexpr kj::Duration turn_timeout = 2 * kj::SECONDS;
// Of subscriptions, between their threads and the loop. Other callers wait behind at most these.
constexpr ptrdiff_t posted_pieces_max = 64;

std::string as_chunk(std::string bytes) {
  if (bytes.empty()) return bytes;
  bytes.insert(0, fmt::format("{:x}\r\n", bytes.size()));
  return std::move(bytes += "\r\n");
}
constexpr const char* last_chunk = "0\r\n\r\n";

struct server_state {
  request_handlers handlers;
  workers& threads;
  std::shared_ptr<byte_budget> bodies = byte_budget::make(body_budget_bytes);
  std::shared_ptr<byte_budget> responses = byte_budget::make(response_budget_bytes);
  std::shared_ptr<byte_budget> turns = byte_budget::make(connections_max);
  uint64_t turns_given = 0; // only on the loop
  std::shared_ptr<std::counting_semaphore<>> posted_pieces =
      std::make_shared<std::counting_semaphore<>>(posted_pieces_max);

  void restate_error(response& reply) const {
    if (reply.failure && handlers.restate_error) reply = handlers.restate_error(reply.status, *reply.failure);
  }
};

// Bytes from a worker to its connection.
struct output_piece {
  enum class sequel : uint8_t { more, next_request, close };
  std::string bytes;
  sequel then = sequel::more;
  byte_budget::ticket charge = {};
  std::shared_ptr<std::promise<void>> written = {}; // broken if the connection ends first
  std::shared_ptr<subscription> feed = {};          // gives the pieces that follow
  std::shared_ptr<void> feed_charge = {};
};

// One request, shared by its connection and its worker.
class exchange : public std::enable_shared_from_this<exchange> {
public:
  exchange(std::shared_ptr<server_state> server, io_loop& loop, request message, byte_budget::ticket charge)
      : server_(std::move(server)), loop_(loop), request_(std::move(message)), charge_(std::move(charge)) {}

  // Only on the loop. Empty once the connection has ended.
  std::function<void(output_piece)> deliver;

  void cancel() const { *request_.cancelled = true; }

  // On a worker.
  void handle() {
    auto reply = call_handler();
    std::string{}.swap(request_.body);
    charge_.release();
    if (reply.feed) return post({.bytes = response_head(reply, false), .feed = reply.feed});
    if (!reply.stream) return send_whole(std::move(reply));
    if (!server_->threads.start_stream([self = shared_from_this(), reply] { self->send_stream(reply); }))
      send_whole(error_response(503, ec::overloaded, "32 callers export records already",
                                "close one of them, or try again later"));
  }

  // The subscription must not keep the exchange alive.
  void request_piece(subscription& from) {
    from.request_piece([weak = weak_from_this()](subscription::piece next) {
      const auto self = weak.lock();
      if (!self) return;
      const auto room = self->server_->posted_pieces;
      room->acquire();
      auto bytes = as_chunk(std::move(next.bytes));
      if (next.then == subscription::piece::sequel::complete) bytes += last_chunk;
      self->post({.bytes = std::move(bytes),
                  .then = next.then == subscription::piece::sequel::more ? more : close,
                  .feed_charge = std::move(next.charge)});
      self->loop_.post([room] { room->release(); });
    });
  }

private:
  using enum output_piece::sequel;

  response call_handler() {
    try {
      return server_->handlers.handle(request_);
    } catch (const std::exception& e) {
      return error_response({ec::internal, e.what()});
    }
  }

  void send_whole(response reply) {
    output_piece piece{{}, request_.keep_alive ? next_request : close};
    if (reply.body.size() > unbudgeted_bytes_max) {
      // The outcome of a change is never withheld.
      auto room = request_.method == "GET" || request_.method == "HEAD"
                      ? server_->responses->try_acquire(reply.body.size())
                      : server_->responses->take(reply.body.size());
      if (room)
        piece.charge = std::move(*room);
      else
        reply = error_response(503, ec::overloaded, "too many large responses are unread", "try again later");
    }
    server_->restate_error(reply);
    const auto head = response_head(reply, request_.keep_alive);
    piece.bytes = request_.method == "HEAD" ? head : std::move(reply.body.insert(0, head));
    post(std::move(piece));
  }

  void send_stream(const response& reply) {
    const auto write_chunk = [this](std::string bytes) {
      return bytes.empty() ? !*request_.cancelled : write_and_wait(as_chunk(std::move(bytes)));
    };
    bool complete = false;
    try {
      complete = write_and_wait(response_head(reply, false)) && reply.stream(write_chunk);
    } catch (const std::exception&) { // the status is sent already; the missing last chunk tells the caller
    }
    post({complete ? last_chunk : "", close});
  }

  bool write_and_wait(std::string bytes) {
    auto written = std::make_shared<std::promise<void>>();
    auto outcome = written->get_future();
    auto charge = server_->responses->take(bytes.size());
    post({std::move(bytes), more, std::move(charge), std::move(written)});
    outcome.wait();
    return !*request_.cancelled;
  }

  void post(output_piece piece) {
    loop_.post([self = shared_from_this(), piece = std::make_shared<output_piece>(std::move(piece))] {
      if (self->deliver) self->deliver(std::move(*piece));
    });
  }

  const std::shared_ptr<server_state> server_;
  io_loop& loop_;
  request request_;
  byte_budget::ticket charge_;
};

class http_connection final : public node::stream_connection {
public:
  http_connection(std::shared_ptr<server_state> server, node::stream_arrival arrival)
      : server_(std::move(server)), arrival_(std::move(arrival)), stream_(*arrival_.accepted.stream) {}
  ~http_connection() noexcept(false) override { end_exchange(); }

  kj::Promise<void> run() override {
    auto closing = kj::newPromiseAndFulfiller<void>();
    closer_ = kj::mv(closing.fulfiller);
    return await_turn().exclusiveJoin(kj::mv(closing.promise));
  }
  void close(error) override { closer_->fulfill(); }
  void check_deadlines() override {
    if (deadline_ && arrival_.loop.timer().now() > *deadline_) closer_->fulfill();
  }

private:
  // Thousands of subscribers may come at once, and each needs its turn only briefly.
  kj::Promise<void> await_turn() {
    auto admitted = server_->turns->acquire(arrival_.loop, 1).then([this](byte_budget::ticket turn) {
      turn_ = std::move(turn);
      ++server_->turns_given;
      return true;
    });
    return admitted.exclusiveJoin(await_standstill()).then([this](bool has_turn) {
      if (has_turn) {
        buffer_.resize(read_bytes);
        return next_request();
      }
      parser_.emplace();
      return answer(error_response(503, ec::overloaded,
                                   fmt::format("{} connections are open already", connections_max),
                                   "close one of them, or try again later"),
                    false);
    });
  }

  kj::Promise<bool> await_standstill() {
    return arrival_.loop.timer().afterDelay(turn_timeout).then([this, before = server_->turns_given] {
      return server_->turns_given == before ? kj::Promise<bool>{false} : await_standstill();
    });
  }

  void start_deadline() { deadline_ = arrival_.loop.timer().now() + caller_timeout; }

  // False at the end of the stream.
  kj::Promise<bool> receive() {
    if (read_ahead_) return *std::exchange(read_ahead_, std::nullopt);
    return stream_.tryRead(buffer_.data(), 1, buffer_.size()).then([this](size_t count) {
      input_.append(buffer_.data(), count);
      return count > 0;
    });
  }

  kj::Promise<void> send(std::string bytes) {
    start_deadline();
    auto kept = kj::heap<std::string>(std::move(bytes));
    auto sent = kept->empty() ? kj::Promise<void>{kj::READY_NOW} : stream_.write(kept->data(), kept->size());
    return sent.attach(kj::mv(kept));
  }

  kj::Promise<void> next_request() {
    end_exchange();
    parser_.emplace();
    start_deadline();
    return read_head();
  }

  kj::Promise<void> read_head() {
    if (auto refusal = parser_->parse(input_)) return answer(*refusal, false);
    if (!parser_->has_head())
      return receive().then([this](bool open) { return open ? read_head() : kj::READY_NOW; });
    auto& head = parser_->parsed();
    head.local_address = arrival_.accepted.local;
    head.encrypted = arrival_.accepted.encrypted;
    if (auto reply = server_->handlers.answer_head(head))
      return answer(*reply, head.keep_alive && parser_->is_complete());
    const auto bytes = head.body_bytes.value_or(body_bytes_max);
    if (bytes <= unbudgeted_bytes_max) return invite_body();
    return queue_for_body(bytes);
  }

  // The caller waits for the server here, so its own deadline does not run.
  kj::Promise<void> queue_for_body(size_t bytes) {
    deadline_.reset();
    auto admitted = server_->bodies->acquire(arrival_.loop, bytes).then([this](byte_budget::ticket charge) {
      body_charge_ = std::move(charge);
      return true;
    });
    auto expired = arrival_.loop.timer().afterDelay(queue_timeout).then([] { return false; });
    return admitted.exclusiveJoin(kj::mv(expired)).then([this](bool has_room) {
      if (!has_room)
        return answer(error_response(503, ec::overloaded, "too many large requests are being received",
                                     "try again later, or send fewer at a time"),
                      false);
      start_deadline();
      return invite_body();
    });
  }

  kj::Promise<void> invite_body() {
    if (parser_->is_complete() || lower_case(parser_->parsed().header("expect")) != "100-continue")
      return read_body();
    return send("HTTP/1.1 100 Continue\r\n\r\n").then([this] { return read_body(); });
  }

  kj::Promise<void> read_body() {
    if (auto refusal = parser_->parse(input_)) return answer(*refusal, false);
    if (!parser_->is_complete())
      return receive().then([this](bool open) { return open ? read_body() : kj::READY_NOW; });
    begin_exchange();
    return forward_output();
  }

  void begin_exchange() {
    exchange_ = std::make_shared<exchange>(server_, arrival_.loop, std::move(parser_->parsed()),
                                           std::move(body_charge_));
    exchange_->deliver = [this](output_piece piece) {
      output_ = std::move(piece);
      output_arrived_->fulfill();
    };
    // Reading on is the only way to notice that the caller has gone.
    if (input_.empty())
      read_ahead_ = receive()
                        .catch_([](kj::Exception&&) { return false; })
                        .then([this](bool open) {
                          if (!open && exchange_) exchange_->cancel();
                          return open;
                        })
                        .eagerlyEvaluate(nullptr);
    server_->threads.submit([job = exchange_] { job->handle(); });
  }

  // A worker sends the next piece only when the former one is written.
  kj::Promise<void> forward_output() {
    deadline_.reset();
    auto arrival = kj::newPromiseAndFulfiller<void>();
    output_arrived_ = kj::mv(arrival.fulfiller);
    return arrival.promise.then([this] { return send(std::move(output_.bytes)); }).then([this] {
      const auto done = std::exchange(output_, {});
      if (done.then == output_piece::sequel::close) return finish();
      if (done.then == output_piece::sequel::next_request) return next_request();
      if (done.feed) feed_ = done.feed;
      if (!std::exchange(streaming_, true)) {
        read_ahead_.reset();
        if (feed_) give_up_turn();
        read_ahead_ = discard_until_closed().eagerlyEvaluate(nullptr);
      }
      if (feed_)
        exchange_->request_piece(*feed_);
      else
        done.written->set_value();
      return forward_output();
    });
  }

  // Requires: no read is in progress.
  void give_up_turn() {
    turn_.release();
    parser_.reset();
    std::string{}.swap(input_);
    buffer_ = std::vector<char>(discarded_bytes);
  }

  // No request follows a stream, so further bytes must not hide the caller's end.
  kj::Promise<bool> discard_until_closed() {
    return stream_.tryRead(buffer_.data(), 1, buffer_.size())
        .catch_([](kj::Exception&&) { return size_t{0}; })
        .then([this](size_t count) -> kj::Promise<bool> {
          if (count > 0) return discard_until_closed();
          exchange_->cancel();
          if (feed_) closer_->fulfill();
          return false;
        });
  }

  kj::Promise<void> answer(response reply, bool keep_alive) {
    server_->restate_error(reply);
    const bool head_only = parser_->parsed().method == "HEAD";
    return send(response_head(reply, keep_alive) + (head_only ? "" : reply.body)).then([this, keep_alive] {
      return keep_alive ? next_request() : finish();
    });
  }

  kj::Promise<void> finish() {
    read_ahead_.reset();
    stream_.shutdownWrite();
    return node::linger(stream_, arrival_.loop.timer(), std::chrono::seconds{2});
  }

  void end_exchange() {
    if (!exchange_) return;
    exchange_->cancel();
    exchange_->deliver = {};
    exchange_.reset();
  }

  static constexpr size_t read_bytes = 16U << 10U, discarded_bytes = 256;

  const std::shared_ptr<server_state> server_;
  node::stream_arrival arrival_;
  kj::AsyncIoStream& stream_;
  byte_budget::ticket turn_;
  std::vector<char> buffer_;
  std::string input_;
  std::optional<request_parser> parser_;
  byte_budget::ticket body_charge_;
  std::shared_ptr<exchange> exchange_;
  std::shared_ptr<subscription> feed_;
  output_piece output_;
  bool streaming_ = false;
  std::optional<kj::TimePoint> deadline_;
  std::optional<kj::Promise<bool>> read_ahead_;
  kj::Own<kj::PromiseFulfiller<void>> output_arrived_, closer_;
};

class http_protocol final : public node::stream_protocol {
public:
  explicit http_protocol(server_state server) : server_(std::make_shared<server_state>(std::move(server))) {}

  kj::Own<node::stream_connection> connect(node::stream_arrival arrival) override {
    return kj::heap<http_connection>(server_, std::move(arrival));
  }

  kj::Promise<void> turn_away(kj::Own<kj::AsyncIoStream> stream, io_loop& loop, const error& why) override {
    auto reply = why.code == ec::denied
                     ? error_response(400, ec::wrong_protocol, "this port speaks TLS", "use https")
                     : error_response(why);
    server_->restate_error(reply);
    auto text = kj::heap<std::string>(response_head(reply, false) + reply.body);
    auto sent = stream->write(text->data(), text->size()).then([&to = *stream, &loop] {
      to.shutdownWrite();
      return node::linger(to, loop.timer(), std::chrono::seconds{1});
    });
    return sent.attach(kj::mv(stream), kj::mv(text));
  }

private:
  const std::shared_ptr<server_state> server_;
};

} // namespace

std::shared_ptr<node::stream_protocol> make_http_protocol(request_handlers handlers, workers& threads) {
  return std::make_shared<http_protocol>(server_state{std::move(handlers), threads});
}

} // namespace pessoa::console
