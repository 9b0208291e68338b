// A producer for Python. A record goes into the client's buffer on the calling thread; if it has to wait for room or for
// metadata, a worker does that, and later records queue behind it.
#include "pessoa/error_reasons.hpp"
#include "python/native/borrowed_record.hpp"
#include "python/native/consumer_binding.hpp"

namespace pessoa::python {

namespace {

using client::producer;

class pending_delivery;

// Failed records whose error the program may not have seen, for flush().
class failure_log {
public:
  void add(std::shared_ptr<pending_delivery> failed);
  client::result<void> take_first_unseen();

private:
  std::mutex mutex_;
  std::deque<std::shared_ptr<pending_delivery>> failures_;
};

class pending_delivery final : public completion {
public:
  // `send` passes the callback to the client.
  template <class Send>
  static client::result<future> start(std::shared_ptr<failure_log> log, Send send) {
    auto pending = std::make_shared<pending_delivery>();
    pending->self_ = pending;
    pending->log_ = std::move(log);
    // A plain pointer fits into the std::function without an allocation.
    const auto accepted = send([to = pending.get()](const auto& outcome) { to->set(outcome); });
    if (accepted) return future{std::move(pending)};
    pending->self_.reset();
    return accepted.error();
  }

  nb::object value() override {
    seen = true;
    if (error) raise_error(*error);
    return to_python(stored_);
  }

  std::unique_ptr<client::error> error;
  std::atomic<bool> seen{false};

private:
  void set(const client::result<client::delivery>& outcome) {
    const auto self = std::move(self_);
    const auto log = std::move(log_);
    if (outcome) {
      stored_ = *outcome;
    } else {
      error = std::make_unique<client::error>(outcome.error());
      if (error->code != ec::transaction_aborted) log->add(self); // the transaction's calls report that
    }
    finish();
  }

  client::delivery stored_;
  std::shared_ptr<pending_delivery> self_; // until the client has answered
  std::shared_ptr<failure_log> log_;
};

void failure_log::add(std::shared_ptr<pending_delivery> failed) {
  const std::lock_guard lock{mutex_};
  while (!failures_.empty() && failures_.front()->seen)
    failures_.pop_front();
  // If the program has dropped the first future, flush() will report that one in any case.
  if (failures_.empty() || failures_.front().use_count() > 1) failures_.push_back(std::move(failed));
}

client::result<void> failure_log::take_first_unseen() {
  const std::lock_guard lock{mutex_};
  for (const auto& failed : std::exchange(failures_, {}))
    if (!failed->seen) return *failed->error;
  return {};
}

// Copies are the same producer.
class producer_binding {
public:
  producer_binding(const connection& connected, const setting_map& settings) : connection_(connected) {
    value_or_raise(connected.process.check());
    worker_.submit([cluster = connected.cluster, chosen = to_settings(settings), own = state_] {
      own->handle = producer::create(cluster, chosen);
      own->created = true;
      return client::result<void>{};
    });
  }

  // Runs `call(producer)` on the worker.
  template <class Call>
  future submit(Call call) {
    return worker_.submit([call = std::move(call), own = state_]() -> std::invoke_result_t<Call, producer&> {
      if (!own->handle) return own->handle.error();
      return std::invoke(call, *own->handle);
    });
  }

  // None: it would have to wait.
  nb::object try_send(bool may_wait, nb::handle topic, nb::handle value, nb::handle key, nb::handle headers,
                      nb::handle partition, nb::handle timestamp_ms, nb::handle delay, nb::handle due_ms) {
    const auto name = borrowed_record::text_of(topic, "topic");
    const borrowed_record record{value, key, iterable_twice(headers), partition, timestamp_ms, delay, due_ms};
    worker_.check_process();
    if (!worker_.idle()) return nb::none();
    if (!state_->handle) raise_error(state_->handle.error());
    auto sent = pending_delivery::start(failures_, [&](client::delivery_callback done) {
      return state_->handle->try_send(name, record.ref, std::move(done));
    });
    if (sent) return to_python(std::move(*sent));
    // send() looks whether the topic has got its index meanwhile.
    const bool may_be_stale = may_wait && sent.error().reason == client::error_reason::index_missing;
    if (sent.error().code != ec::overloaded && !may_be_stale) raise_error(sent.error());
    return nb::none();
  }

  // The result is the future of the delivery.
  future send(const std::string& topic, nb::handle value, nb::handle key, nb::handle headers,
              nb::handle partition, nb::handle timestamp_ms, nb::handle delay, nb::handle due_ms) {
    return submit(
        [topic, record = borrowed_record{value, key, headers, partition, timestamp_ms, delay, due_ms}.copy(),
         log = failures_](producer& writer) {
          return pending_delivery::start(log, [&](client::delivery_callback done) {
            return writer.send(topic, record, std::move(done));
          });
        });
  }

  // Not on the worker, so that other threads can send meanwhile.
  future flush(double timeout) {
    return connection_.submit([writer = handle(), log = failures_, limit = to_timeout(timeout)]() mutable {
      const auto flushed = writer.flush(limit);
      return flushed ? log->take_first_unseen() : flushed;
    });
  }

  // Not on the worker, for the same reason.
  future topic(const std::string& name) {
    return connection_.submit([writer = handle(), name] { return writer.topic(name); });
  }

  // Not on the worker, which may be waiting for room.
  future close(double timeout) {
    return connection_.submit(
        [own = state_, log = failures_, limit = to_timeout(timeout)]() -> client::result<void> {
          if (!own->created || !own->handle) return {};
          own->handle->close(limit);
          return log->take_first_unseen();
        });
  }

  future end_transaction(bool commit) {
    return submit([commit, log = failures_](producer& writer) {
      auto ended = commit ? writer.commit_transaction() : writer.abort_transaction();
      (void)log->take_first_unseen(); // the transaction's result stands for those of its records
      return ended;
    });
  }

  future send_consumer_offsets(consumer_binding& from) {
    return from.submit([writer = handle()](client::consumer& reader, consumer_binding::state& own) mutable {
      own.cursor.confirm();
      return writer.send_offsets(reader);
    });
  }

  nb::object stats() { return to_python(state_->created ? handle().stats() : producer::statistics{}); }

private:
  // If try_send() gives up, send() reads the headers again.
  static nb::handle iterable_twice(nb::handle headers) {
    if (PyIter_Check(headers.ptr()))
      throw nb::type_error("headers must be a mapping or a sequence: use list()");
    return headers;
  }

  producer handle() {
    worker_.check_process();
    if (!state_->created) raise_error({ec::invalid_argument, "the producer is still being created"});
    return value_or_raise(state_->handle);
  }

  struct state {
    client::result<producer> handle{ec::internal, "the producer is being created"}; // constant once created
    std::atomic<bool> created{false};
  };
  connection connection_;
  worker worker_;
  std::shared_ptr<state> state_ = std::make_shared<state>();
  std::shared_ptr<failure_log> failures_ = std::make_shared<failure_log>();
};

// The base of the blocking producer. Its send() is native, because a wrapper in Python would add a fifth to a record's cost.
struct blocking_sender {
  nb::object send(nb::handle topic, nb::handle value, nb::handle key, nb::handle headers,
                  nb::handle partition, nb::handle timestamp_ms, nb::handle delay, nb::handle due_ms) {
    auto sent = shared.try_send(true, topic, value, key, headers, partition, timestamp_ms, delay, due_ms);
    if (!sent.is_none()) return sent;
    return result_of_future(shared.send(nb::cast<std::string>(topic), value, key, headers, partition,
                                        timestamp_ms, delay, due_ms));
  }
  producer_binding shared;
};

} // namespace

void bind_producer(nb::module_& module) {
  using self = producer_binding;
  const auto any = nb::arg().none();
  nb::class_<self>(module, "Producer")
      .def(nb::init<const connection&, const setting_map&>())
      .def("ready", [](self& p) { return p.submit([](producer&) { return client::result<void>{}; }); })
      .def("try_send", &self::try_send, nb::arg(), any, any, any, any, any, any, any, any)
      .def("send", &self::send, nb::arg(), any, any, any, any, any, any, any)
      .def("flush", &self::flush)
      .def("topic", &self::topic)
      .def("close", &self::close)
      .def("stats", &self::stats)
      .def("begin_transaction", [](self& p) { return p.submit(&producer::begin_transaction); })
      .def("end_transaction", &self::end_transaction)
      .def("send_consumer_offsets", &self::send_consumer_offsets)
      .def("send_group_offsets", [](self& p, const std::string& group, const offset_map& offsets) {
        return p.submit([=](producer& writer) { return writer.send_offsets(group, to_offsets(offsets)); });
      });
  const auto optional = [](const char* name) { return nb::arg(name) = nb::none(); };
  nb::class_<blocking_sender>(module, "BlockingSender")
      .def(nb::init<const self&>())
      .def("send", &blocking_sender::send, nb::arg("topic"), optional("value"), nb::kw_only(),
           optional("key"), optional("headers"), optional("partition"), optional("timestamp_ms"),
           optional("delay"), optional("due_ms"),
           "Returns a future when the record is in the buffer. That waits up to max.block.ms for room and "
           "for the topic's metadata.");
}

} // namespace pessoa::python
