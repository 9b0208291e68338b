#include "node/kafka/kafka_connection.hpp"

#include "kafka/messages/api_key.hpp"
#include "node/rpc/rpc_abort.hpp"
#include "node/stream/linger.hpp"
#include "schema/base/assert.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

constexpr size_t first_bytes = 32u << 20; // of each kind, before the first answer
constexpr size_t write_pieces_max = 64;

kj::Duration to_kj(duration d) { return d.count() * kj::NANOSECONDS; }

instant time_of(io_loop& loop) {
  return instant{duration{(loop.timer().now() - kj::origin<kj::TimePoint>()) / kj::NANOSECONDS}};
}

timed_request timed_as(int16_t key) {
  using enum kafka::api_key;
  switch (static_cast<kafka::api_key>(key)) {
  case produce:
    return timed_request::produce;
  case fetch:
  case share_fetch:
    return timed_request::fetch;
  case offset_commit:
  case txn_offset_commit:
  case share_acknowledge:
    return timed_request::commit_offsets;
  case end_txn:
    return timed_request::end_transaction;
  default:
    return timed_request::other;
  }
}

kafka_request_budgets for_connection(const kafka_listener_budgets& all,
                                     const kafka_connection_options& options) {
  return {all.first_small, all.first_large, byte_budget::make(options.small_budget_bytes, all.small),
          byte_budget::make(options.budget_bytes, all.large, overdraft_bytes_max)};
}

} // namespace

kafka_listener_budgets kafka_listener_budgets::of(std::shared_ptr<byte_budget> node) {
  // Large requests leave a quarter of the node's bytes to small ones.
  auto limit = node->now().limit;
  auto large = byte_budget::make(std::max<size_t>(limit / 4 * 3, 1), node, overdraft_bytes_max);
  return {byte_budget::make(first_bytes), byte_budget::make(first_bytes, nullptr, overdraft_bytes_max),
          std::move(node), std::move(large), std::make_shared<kafka_unsent>(limit / 4)};
}

kafka_connection::kafka_connection(stream_arrival arrival, const kafka_connection_options& options,
                                   const kafka_listener_budgets& budgets, kafka::service& service,
                                   std::unique_ptr<api::front> to)
    : loop_(arrival.loop), options_(options), service_(service), traffic_(arrival.traffic),
      on_refused_(std::move(arrival.on_refused)), slot_(std::move(arrival.slot)),
      caller_(std::make_shared<kafka::caller>()), stream_(kj::mv(arrival.accepted.stream)),
      frames_(*stream_, loop_, options.frames, for_connection(budgets, options), traffic_),
      unsent_(budgets.unsent), muted_until_(loop_.timer().now()), write_began_(muted_until_),
      last_written_(muted_until_), opened_(muted_until_) {
  PESSOA_ASSERT(options_.open_requests_max > 0 && options_.write_bytes_max > 0);
  if (auto reached = parse_host_port(arrival.accepted.local)) caller_->reached = std::move(*reached);
  caller_->to = std::move(to);
  if (!caller_->to->has_login()) frames_.limit_until_known(secured_login_bytes_max);
}

kafka_connection::~kafka_connection() noexcept(false) {
  for (auto& open : turns_)
    let_go(*open);
  traffic_.unanswered.fetch_sub(turns_.size(), std::memory_order_relaxed);
  unsent_->bytes.fetch_sub(unsent_bytes(), std::memory_order_relaxed);
}

kj::Promise<void> kafka_connection::run() {
  reading_ = read_on().eagerlyEvaluate([this](kj::Exception&& e) { broken(e); });
  // While reading is paused, only this notices that the client has gone.
  auto gone = stream_->whenWriteDisconnected().then([this] { peer_gone_ = true; });
  return end_.promise.exclusiveJoin(kj::mv(gone)).then([this] { return finish(); });
}

// -- requests ---

kj::Promise<void> kafka_connection::read_on() {
  for (;;) {
    if (leaving_ || ended_) return kj::READY_NOW;
    if (muted() || !has_room()) return when_allowed().then([this] { return read_on(); });
    // Before it takes memory, which others would lack for as long as a rebalance lasts.
    if (const auto key = frames_.next_api_key()) {
      next_kind_ = service_.kind_of(*caller_, *key);
      next_timed_as_ = timed_as(*key);
    }
    if (!may_go_on())
      return when_allowed().then([this] {
        frames_.restart_deadlines();
        return read_on();
      });
    auto got = frames_.take();
    if (!got) return frames_.more().then([this] { return read_on(); });
    if (!*got) {
      refuse(got->error());
    } else if (!**got) {
      peer_gone_ = true;
      end();
    } else if (!serve(std::move(***got)) && frames_.has_bytes()) {
      // Its answer may be there as soon as the loop turns, and end the connection. A read takes such a turn too.
      return kj::evalLater([this] { return read_on(); });
    }
  }
}

kj::Promise<void> kafka_connection::when_allowed() {
  if (muted()) return loop_.timer().atTime(muted_until_);
  auto made = kj::newPromiseAndFulfiller<void>();
  wake_reader_ = kj::mv(made.fulfiller);
  return kj::mv(made.promise);
}

bool kafka_connection::has_room() const {
  auto requests_max = known_ ? options_.open_requests_max : options_.open_requests_before_first_max;
  return turns_.size() < requests_max && unsent_bytes() < options_.unsent_bytes_max;
}

void kafka_connection::wake_reader() {
  if (!wake_reader_ || !may_go_on()) return;
  wake_reader_->fulfill();
  wake_reader_ = nullptr;
}

bool kafka_connection::serve(kafka_frame frame) {
  kafka::request_frame request{std::move(frame.data), frame.size,
                               std::make_shared<byte_budget::ticket>(std::move(frame.ticket))};
  auto& t = *turns_.emplace_back(std::make_shared<turn>(this, *std::exchange(next_kind_, std::nullopt)));
  t.timed_as = next_timed_as_;
  t.read_at = time_of(loop_);
  order_.begin(t.kind);
  traffic_.unanswered.fetch_add(1, std::memory_order_relaxed);
  if (service_.serve_directly(caller_, request, turns_.back())) {
    if (caller_->pause > duration{0})
      muted_until_ = std::max(muted_until_, loop_.timer().now() + to_kj(std::exchange(caller_->pause, {})));
    return true;
  }
  auto serving = kj::evalNow([&] { return service_.serve(caller_, std::move(request)); });
  t.serving = serving
                  .then(
                      [this, &t](kafka::answer answer) {
                        const bool has_bytes = answer.message && answer.message->size > 0;
                        answered(t, std::move(answer));
                        // Without bytes to write, the turn would end here, and this promise with it.
                        has_bytes ? write() : write_soon();
                      },
                      [this](kj::Exception&& e) {
                        refuse({ec::internal, std::string{"a request failed: "} + e.getDescription().cStr()});
                      })
                  .eagerlyEvaluate([this](kj::Exception&& e) { broken(e); });
  return false;
}

void kafka_connection::answered(turn& of, kafka::answer answer) {
  if (answer.close) {
    leaving_ = true; // later requests are not served
  } else if (!known_ && caller_->to->has_login()) {
    known_ = true;
    frames_.set_known();
  }
  if (answer.message) {
    answered_bytes_ += answer.message->size;
    unsent_->bytes.fetch_add(answer.message->size, std::memory_order_relaxed);
  }
  of.answer = std::move(answer);
  options_.times->add(of.timed_as, time_of(loop_) - of.read_at);
  order_.end(of.kind);
  wake_reader();
}

// -- answers ---

// Answers of one moment go out together. One that is alone need not wait for others.
void kafka_connection::write() {
  if (turns_.size() > 1) return write_soon();
  if (!write_due_ && !writing_now_ && !ended_ && advance()) write_chunk();
}

void kafka_connection::write_soon() {
  if (write_due_ || writing_now_ || ended_) return;
  write_due_ = true;
  before_writing_ = kj::evalLater([this] {
                      const bool has_bytes = advance();
                      write_due_ = false;
                      if (has_bytes) write_chunk();
                    }).eagerlyEvaluate([this](kj::Exception&& e) { broken(e); });
}

bool kafka_connection::advance() {
  line_up();
  settle();
  if (outgoing_.empty() && leaving_ && turns_.empty()) end();
  return !ended_ && !outgoing_.empty();
}

// Requires: `writing_` is not at work, because it is replaced.
void kafka_connection::write_chunk() {
  const auto count = fill_chunk();
  writing_now_ = true;
  write_began_ = loop_.timer().now();
  writing_ = kj::evalNow([this] { return stream_->write(kj::arrayPtr(chunk_.data(), chunk_.size())); })
                 .then(
                     [this, count] {
                       wrote(count);
                       if (advance()) write_soon();
                     },
                     [this](kj::Exception&&) { // any failure of a socket means that the peer has gone
                       peer_gone_ = true;
                       end();
                     })
                 .eagerlyEvaluate([this](kj::Exception&& e) { broken(e); });
}

// Queues the answers whose turn it is for writing.
void kafka_connection::line_up() {
  while (lined_up_ < turns_.size() && turns_[lined_up_]->answer) {
    if (lined_up_ > 0 && turns_[lined_up_ - 1]->answer->close) return; // the last one there is
    auto& t = *turns_[lined_up_++];
    if (t.answer->message) {
      queued_ += t.answer->message->size;
      for (auto& piece : t.answer->message->pieces)
        if (!piece.empty()) outgoing_.push_back(std::move(piece));
      t.answer->message.reset();
    }
    t.end = queued_;
  }
}

// Ends the turns whose answer is written, and closes the connection if an answer says so.
void kafka_connection::settle() {
  while (lined_up_ > 0 && turns_.front()->end <= written_ && !ended_) {
    auto done = std::move(turns_.front());
    turns_.pop_front();
    --lined_up_;
    let_go(*done);
    traffic_.unanswered.fetch_sub(1, std::memory_order_relaxed);
    if (done->answer->mute.count() > 0)
      muted_until_ = std::max(muted_until_, loop_.timer().now() + to_kj(done->answer->mute));
    if (done->answer->close) refuse(*done->answer->close);
  }
  wake_reader();
}

size_t kafka_connection::fill_chunk() {
  chunk_.clear();
  size_t count = 0;
  for (auto& piece : outgoing_) {
    if (chunk_.size() == write_pieces_max || count == options_.write_bytes_max) break;
    auto some = std::min(piece.size(), options_.write_bytes_max - count);
    chunk_.push_back(kj::arrayPtr(piece.data(), some));
    count += some;
  }
  return count;
}

void kafka_connection::wrote(size_t count) {
  writing_now_ = false;
  last_written_ = loop_.timer().now();
  traffic_.written.fetch_add(count, std::memory_order_relaxed);
  written_ += count;
  unsent_->bytes.fetch_sub(count, std::memory_order_relaxed);
  while (count > 0) {
    auto& front = outgoing_.front();
    if (count < front.size()) {
      front = front.slice(count, front.size() - count);
      return;
    }
    count -= front.size();
    outgoing_.pop_front();
  }
}

// -- the end ---

void kafka_connection::close(error) {
  if (ended_ || leaving_) return;
  leaving_ = true; // Kafka's protocol cannot say why
  reading_ = nullptr;
  write_soon();
}

void kafka_connection::check_deadlines() {
  if (ended_) return;
  if (auto late = frames_.overdue(); late && !leaving_) return refuse(std::move(*late));
  auto now = loop_.timer().now();
  if (const auto login = caller_->to->check_login();
      !login && (known_ || now >= opened_ + to_kj(secured_login_deadline)))
    return refuse(known_ ? login.error() : error{ec::denied, "no login within 10 s"});
  bool short_of_memory = unsent_->bytes.load(std::memory_order_relaxed) > unsent_->many;
  auto patience = short_of_memory ? options_.slow_reader_deadline
                                  : std::max(options_.slow_reader_deadline, options_.idle_deadline);
  if (writing_now_ && now >= write_began_ + to_kj(patience))
    return refuse(
        {ec::overloaded, std::to_string(unsent_bytes())
                             + " bytes of responses wait for the peer, which reads less than "
                             + std::to_string(options_.write_bytes_max) + " in "
                             + std::to_string(patience / std::chrono::seconds{1}) + " s"
                             + (short_of_memory ? ", and unread responses use too much memory" : "")});
  const auto since = frames_.idle_since();
  if (!since || leaving_ || !turns_.empty()) return;
  const auto idle = now - std::max(*since, last_written_);
  constexpr duration stuck_after = std::chrono::seconds{3};
  if (caller_->may_be_stuck && idle >= to_kj(stuck_after)) return end();
  if (idle >= to_kj(options_.idle_deadline))
    refuse({ec::timed_out,
            "idle for " + std::to_string(options_.idle_deadline / std::chrono::seconds{1}) + " s"});
}

void kafka_connection::refuse(error reason) {
  if (ended_) return;
  on_refused_(caller_->to->who().address, reason);
  end();
}

void kafka_connection::broken(const kj::Exception& e) {
  if (e.getType() != kj::Exception::Type::DISCONNECTED)
    return refuse({ec::internal, std::string{e.getDescription().cStr()}});
  peer_gone_ = true;
  end();
}

// Only fulfils a promise: the caller may be inside one that finish() destroys.
void kafka_connection::end() {
  if (std::exchange(ended_, true)) return;
  leaving_ = true;
  end_.fulfiller->fulfill();
}

// Other threads may still hold the turn, so no promise may be left in it.
void kafka_connection::let_go(turn& of) {
  of.of = nullptr;
  of.serving = nullptr;
}

kj::Promise<void> kafka_connection::finish() {
  ended_ = leaving_ = true;
  reading_ = nullptr;
  before_writing_ = nullptr;
  writing_ = nullptr;
  traffic_.unanswered.fetch_sub(turns_.size(), std::memory_order_relaxed);
  for (auto& open : turns_)
    let_go(*open);
  turns_.clear(); // which abandons parked requests
  lined_up_ = 0;
  outgoing_.clear();
  unsent_->bytes.fetch_sub(unsent_bytes(), std::memory_order_relaxed);
  answered_bytes_ = written_;
  if (peer_gone_) return kj::READY_NOW;
  return last_words()
      .then([this] { stream_->shutdownWrite(); })
      .exclusiveJoin(loop_.timer().afterDelay(to_kj(options_.farewell)))
      .catch_([](kj::Exception&&) {}) // the peer has closed it already
      .then([this] { return linger(*stream_, loop_.timer(), options_.farewell); });
}

kj::Promise<void> kafka_connection::last_words() {
  switch (frames_.spoken()) {
  case foreign_protocol::http: {
    auto text = std::make_unique<std::string>(http_refusal("the Kafka protocol", options_.http_hint));
    auto writing = stream_->write(text->data(), text->size());
    return writing.attach(kj::mv(text));
  }
  case foreign_protocol::pessoa_peer:
    return stream_->write(options_.peer_refusal.data(), options_.peer_refusal.size());
  case foreign_protocol::pessoa_rpc:
    return write_abort(
        *stream_, {ec::wrong_protocol, "that is the Kafka listener of this cluster"
                                           + (options_.rpc_hint.empty() ? "" : "; " + options_.rpc_hint)});
  default:
    return kj::READY_NOW;
  }
}

} // namespace pessoa::node
