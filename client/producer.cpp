#include "pessoa/producer.hpp"

#include "client/cluster_state.hpp"
#include "client/consumer_state.hpp"
#include "client/rpc/transaction_engine.hpp"
#include "schema/error_reasons.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

constexpr std::chrono::seconds close_patience{30};           // as in close()
constexpr duration abort_patience = std::chrono::seconds{5}; // then the transaction's timeout ends it
// Between two looks at what has changed; a change ends the wait at once.
constexpr duration wait_step = std::chrono::milliseconds{500};

// A borrowed form of an owned record. Lives as long as both.
struct lent {
  explicit lent(const record& r) {
    if (r.key) ref.key = *r.key;
    if (r.value) ref.value = *r.value;
    for (auto& h : r.headers) {
      header_ref copy{h.key, std::nullopt};
      if (h.value) copy.value = *h.value;
      headers.push_back(copy);
    }
    ref.headers = headers;
    ref.timestamp_ms = r.timestamp_ms;
    ref.partition = r.partition;
    ref.delay = r.delay;
    ref.due_ms = r.due_ms;
  }
  lent(const lent&) = delete;
  lent& operator=(const lent&) = delete;
  std::vector<header_ref> headers;
  record_ref ref;
};

// A simulation must know when its threads wait, and a std::future tells it only through a deferred function. The record
// leaves at once all the same.
std::future<result<delivery>> send_deferred(producer& through, std::shared_ptr<runtime> host,
                                            std::string_view topic, const record_ref& record) {
  auto slot = std::make_shared<answer_slot<delivery>>();
  auto answered = slot->receiver();
  if (auto sent = through.send(topic, record, [slot](const result<delivery>& d) { slot->give(d); }); !sent)
    slot->give(sent.error());
  return std::async(std::launch::deferred, [answered = std::move(answered), host = std::move(host)] {
    return answered->get(*host);
  });
}

} // namespace

struct producer::state {
  state(std::shared_ptr<cluster::state> c, std::shared_ptr<producer_engine> p,
        std::shared_ptr<transaction_engine> t = {})
      : home(std::move(c)), core(std::move(p)), transactions(std::move(t)) {}
  // The last handle has gone. Accepted records are delivered as by close(), so a program that forgot to call
  // it loses nothing.
  ~state() {
    if (home->orphaned()) {
      leave_behind(std::move(core));
      leave_behind(std::move(transactions));
      return;
    }
    if (transactions) {
      abort_open(close_patience);
    } else if (!home->on_loop()) {
      deliver(close_patience);
    } else if (core->stats().buffered_bytes > 0) { // in a callback, which must not wait: another thread does
      const auto host = home->host;
      host->spawn(
          [rest = std::make_shared<state>(std::move(home), std::move(core))]() mutable { rest.reset(); });
      return;
    }
    end();
  }

  // Waits until every record accepted before is answered; the number of those that are not.
  uint64_t deliver(std::chrono::milliseconds timeout) {
    auto deadline = home->time->now() + timeout;
    auto marks = core->flush();
    for (;;) {
      auto seen = core->changes();
      if (producer_engine::all_told(marks)) return 0;
      auto now = home->time->now();
      if (now >= deadline) return producer_engine::missing(marks);
      core->wait_for_change(seen, std::min<duration>(deadline - now, wait_step));
    }
  }

  void end() {
    home->loop->post([core = core, of = home->core] {
      core->end({ec::shutting_down, "the producer was closed"});
      of->remove(core.get());
    });
    // The loop may hold the last reference, never this thread.
    home->loop->post([core = std::move(core), transactions = std::move(transactions)] {});
  }

  template <class Call>
  result<void> in_transaction(Call call) const {
    if (!transactions) return {ec::invalid_config, "transactions need the setting transactional.id"};
    PESSOA_CHECK(home->wait<bool>([of = transactions, call](engine&) -> transaction_engine::outcome {
      return std::invoke(call, *of);
    }));
    return {};
  }

  // So that readers need not wait for the transaction's timeout.
  void abort_open(duration timeout) const {
    (void)in_transaction([of = home->core, timeout](transaction_engine& open) -> transaction_engine::outcome {
      if (!open.needs_abort()) return result<bool>{true};
      auto late = of->loop().timer().afterDelay(std::min(timeout, abort_patience).count() * kj::NANOSECONDS);
      return open.abort().exclusiveJoin(late.then([] { return result<bool>{false}; }));
    });
  }

  // The topic's settings may have changed since they were fetched.
  [[nodiscard]] bool refresh(std::string_view topic) const {
    return home
        ->wait<bool>([of = core, name = std::string{topic}](engine& cluster) {
          return cluster.topic(name).then([of](const result<known_topic>& /*known*/) -> result<bool> {
            of->look_again();
            return true;
          });
        })
        .ok();
  }

  // A record that is refused must not be missing from a committed transaction.
  result<void> accepted(result<void> sent) const {
    if (!sent.ok()) core->fail_transaction(sent.error());
    return sent;
  }

  std::shared_ptr<client::cluster::state> home;
  std::shared_ptr<producer_engine> core;
  std::shared_ptr<transaction_engine> transactions; // null: there is no transactional.id
};

result<producer> producer::create(const cluster& cluster, const settings& settings) {
  auto merged = cluster.settings();
  PESSOA_CHECK(merged.set_all(settings.changed()));
  PESSOA_TRY(auto config, client_config::from(merged));
  auto& state = cluster.internals();
  PESSOA_CHECK(state->begin_call());
  if (state->on_loop()) return {ec::invalid_argument, "a producer cannot be created in a callback"};
  auto slot = std::make_shared<answer_slot<std::shared_ptr<producer_engine>>>();
  const auto answered = slot->receiver();
  state->loop->post([core = state->core, config, slot] {
    if (core->stopped()) return;
    auto made = std::make_shared<producer_engine>(core, config);
    core->add(made);
    made->start([core, made, slot](result<void> started) {
      if (started.ok()) {
        slot->give(made);
        return;
      }
      made->end(started.error());
      core->remove(made.get());
      slot->give(started.error());
    });
  });
  slot.reset();
  PESSOA_TRY(auto made, answered->get(*state->host));
  auto transactions =
      config.transactional_id.empty() ? nullptr : std::make_shared<transaction_engine>(state->core, made);
  auto handle = std::make_shared<producer::state>(state, std::move(made), std::move(transactions));
  if (handle->transactions) PESSOA_CHECK(handle->in_transaction(&transaction_engine::start));
  return producer{std::move(handle)};
}

result<producer> producer::create(const cluster& cluster) { return create(cluster, client::settings{}); }

result<void> producer::try_send(std::string_view topic, const record_ref& record, delivery_callback done) {
  PESSOA_CHECK(state_->home->begin_call());
  auto tried = state_->core->append(topic, record, std::move(done));
  return !tried.ok() && tried.error().code == ec::overloaded ? tried : state_->accepted(tried);
}

result<void> producer::send(std::string_view topic, const record_ref& record, delivery_callback done) {
  PESSOA_CHECK(state_->home->begin_call());
  auto& core = *state_->core;
  auto& time = *state_->home->time;
  auto seen = core.changes();
  auto tried = core.append(topic, record, std::move(done));
  if (!tried.ok() && tried.error().reason == error_reason::index_missing && state_->refresh(topic))
    tried = core.append(topic, record, std::move(done)); // NOLINT(bugprone-use-after-move): as below
  if (tried.ok() || tried.error().code != ec::overloaded || state_->home->on_loop())
    return state_->accepted(tried);
  auto deadline = time.now() + core.config().block_max;
  for (;;) {
    auto now = time.now();
    if (now >= deadline) {
      error why{ec::overloaded, "max.block.ms has expired: " + tried.error().message, tried.error().reason};
      return state_->accepted(why);
    }
    core.wait_for_change(seen, std::min(deadline - now, wait_step));
    seen = core.changes();
    // NOLINTNEXTLINE(bugprone-use-after-move): append takes `done` only when it returns ok
    tried = core.append(topic, record, std::move(done));
    if (tried.ok() || tried.error().code != ec::overloaded) return state_->accepted(tried);
  }
}

std::future<result<delivery>> producer::send(std::string_view topic, const record_ref& record) {
  if (state_->home->host->is_simulated()) return send_deferred(*this, state_->home->host, topic, record);
  auto promise = std::make_shared<std::promise<result<delivery>>>();
  auto future = promise->get_future();
  auto sent = send(topic, record, [promise](const result<delivery>& d) { promise->set_value(d); });
  if (!sent.ok()) promise->set_value(sent.error());
  return future;
}

std::future<result<delivery>> producer::send(std::string_view topic, const record& record) {
  return send(topic, lent{record}.ref);
}
result<void> producer::send(std::string_view topic, const record& record, delivery_callback done) {
  return send(topic, lent{record}.ref, std::move(done));
}
result<void> producer::try_send(std::string_view topic, const record& record, delivery_callback done) {
  return try_send(topic, lent{record}.ref, std::move(done));
}

result<topic_info> producer::topic(std::string_view name) const {
  return state_->home->wait<topic_info>([name = std::string{name}](engine& core) {
    return core.topic(name, engine::purpose::write).then([](result<known_topic> topic) -> result<topic_info> {
      PESSOA_TRY(auto found, topic);
      return std::move(found.info);
    });
  });
}

result<void> producer::flush(std::chrono::milliseconds timeout) {
  PESSOA_CHECK(state_->home->begin_call());
  if (state_->home->on_loop()) return {ec::invalid_argument, "flush() was called from a callback"};
  if (auto missing = state_->deliver(timeout); missing > 0) {
    error why{ec::timed_out, std::to_string(missing) + " records are still in flight"};
    why.hint = "allow more time; each record is answered by delivery.timeout.ms";
    return why;
  }
  if (auto first = state_->core->take_first_error()) return *first;
  return {};
}

result<void> producer::begin_transaction() { return state_->in_transaction(&transaction_engine::begin); }
result<void> producer::commit_transaction() { return state_->in_transaction(&transaction_engine::commit); }
result<void> producer::abort_transaction() { return state_->in_transaction(&transaction_engine::abort); }

result<void> producer::send_offsets(consumer& from) {
  PESSOA_CHECK(state_->home->begin_call());
  const auto& member = from.internals();
  PESSOA_TRY(const auto offsets, member->offsets_for_transaction());
  PESSOA_CHECK(state_->in_transaction([offsets, valid = member->ownership_check()](transaction_engine& open) {
    return open.add_offsets(offsets, valid);
  }));
  member->offsets_saved();
  return {};
}

result<void> producer::send_offsets(std::string_view group,
                                    const std::map<topic_partition, int64_t>& offsets) {
  transaction_offsets added{std::string{group}, {}, {}};
  if (group.empty()) return {ec::invalid_argument, "send_offsets() needs the name of a group"};
  for (const auto& [at, next] : offsets) {
    if (next < 0) return {ec::invalid_argument, "the offset of " + to_string(at) + " is below 0"};
    added.positions.push_back({at, {}, next});
  }
  return state_->in_transaction([added](transaction_engine& open) { return open.add_offsets(added); });
}

void producer::close(std::chrono::milliseconds timeout) {
  if (state_->home->orphaned()) return;
  if (state_->transactions)
    state_->abort_open(timeout);
  else if (!state_->home->on_loop())
    (void)flush(timeout);
  auto core = state_->core;
  auto ending = [core, of = state_->home->core] {
    core->end({ec::shutting_down, "the producer was closed"});
    of->remove(core.get());
  };
  state_->home->run_on_loop(ending);
}

producer::statistics producer::stats() const {
  state_->home->yield();
  return state_->core->stats();
}

} // namespace pessoa::client
