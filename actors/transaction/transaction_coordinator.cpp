#include "actors/transaction/transaction_coordinator.hpp"

#include "actors/supervision.hpp"
#include "actors/transaction/delivery.hpp"
#include "actors/type_ids.hpp"
#include "protocol/access/decision.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

constexpr size_t open_transaction_requests_max = 100'000;
constexpr duration producer_ids_retry = std::chrono::milliseconds{100};

error still_loading() {
  return {ec::overloaded, "the coordinator of this transactional id is reading what was committed"};
}

} // namespace

void transaction_coordinator_state::start(coordinator_log_options options, int32_t partition_count) {
  partition_count_ = partition_count;
  env_ = options.env;
  key_ = options.key;
  epoch_ = options.epoch;
  coordinator_log::owner& as_owner = *this;
  log_.emplace(std::move(options), as_owner,
               [me = transaction_coordinator_actor{self_}](ptr<coordinator_log_event> event) {
                 caf::anon_send(me, std::move(event));
               });
  log_->start();
}

protocol::transaction_context transaction_coordinator_state::context() const {
  const auto routes = env_->routes->load();
  return {env_->time->now(), env_->time->wall(), routes->index,
          [routes](const topic_id& topic) { return routes->find(topic) != nullptr; },
          [routes](const peer::write_origin& origin, const std::string& id) {
            return protocol::decide_access(*routes->access,
                                           {origin.principal, origin.host, access_operation::write,
                                            resource_kind::transactional_id, id})
                .allowed;
          }};
}

// -- the log ---

void transaction_coordinator_state::on_log_event(const coordinator_log_event& event) {
  log_->on_event(event);
  carry_out();
}

table_read transaction_coordinator_state::load_state() {
  return [this](table_view& table) -> result<table_answer> {
    PESSOA_TRY(auto records, protocol::read_transactions(table));
    return table_answer{[this, records = std::move(records)] {
      rules_.emplace(protocol::transaction_coordinator_start{key_.index, partition_count_, epoch_,
                                                             env_->transactions,
                                                             env_->kafka_connections.load() + 1},
                     records, context());
      check_losses();
    }};
  };
}

void transaction_coordinator_state::drop_state() {
  rules_.reset();
  for (const auto& [id, command] : std::exchange(open_, {}))
    command->reply->answer(still_loading());
}

std::vector<keyed_record> transaction_coordinator_state::next_batch(size_t bytes_max) {
  return rules_->log().next_batch(bytes_max);
}

void transaction_coordinator_state::on_batch_committed() { rules_->log().committed(); }

void transaction_coordinator_state::check_losses() {
  const auto routes = env_->routes->load();
  std::string losses;
  for (const auto& loss : routes->losses)
    if (loss.key == key_) losses += joined(loss.from, "-", loss.end, " ");
  if (!losses.empty()) rules_->handle_losses(crc32c(as_bytes(losses)) | 1U, context());
}

// -- serving ---

void transaction_coordinator_state::handle(const ptr<transaction_command>& command) {
  if (!rules_) return command->reply->answer(still_loading());
  if (open_.size() >= open_transaction_requests_max)
    return command->reply->answer(error{ec::overloaded, "too many requests wait for this coordinator"});
  const auto id = next_id_++;
  open_.emplace(id, command);
  rules_->handle(id, std::move(command->what), command->connection, context());
  carry_out();
}

void transaction_coordinator_state::receive(const transaction_message& message) {
  if (rules_) rules_->receive(message, context());
  carry_out();
}

void transaction_coordinator_state::on_routes() {
  if (!rules_) return;
  check_losses();
  rules_->resend_markers(context());
  carry_out();
}

void transaction_coordinator_state::ask_for_producer_ids() {
  if (asking_for_ids_ || env_->time->now() < ask_again_ || !env_->ask_controller) return;
  asking_for_ids_ = true;
  auto arrived = [me = transaction_coordinator_actor{self_}](result<controller_outcome> block) {
    caf::anon_send(me, std::make_shared<producer_ids_arrived>(producer_ids_arrived{std::move(block)}));
  };
  env_->ask_controller(std::make_shared<controller_command>(controller_command{
      allocate_producer_ids_request{env_->self}, make_responder<controller_outcome>(arrived)}));
}

void transaction_coordinator_state::on_producer_ids(const producer_ids_arrived& message) {
  asking_for_ids_ = false;
  if (!message.block) {
    ask_again_ = env_->time->now() + producer_ids_retry;
    timer_.schedule(self_, ask_again_, *env_->time);
  } else if (rules_) {
    rules_->add_producer_ids(message.block->first_producer, message.block->producers, context());
  }
  carry_out();
}

void transaction_coordinator_state::carry_out() {
  if (!rules_) return timer_.schedule(self_, log_->next_deadline(), *env_->time);
  for (auto& told : rules_->take_output()) {
    if (auto* reply = std::get_if<protocol::transaction_coordinator::reply>(&told))
      open_.extract(reply->id).mapped()->reply->answer(std::move(reply->answer));
    else
      send_transaction_message(*env_, std::get<transaction_message>(std::move(told)));
  }
  const auto totals = rules_->take_totals();
  env_->counters->transactions_committed += totals.committed;
  env_->counters->transactions_aborted += totals.aborted;
  env_->counters->transactions_timed_out += totals.timed_out;
  if (rules_->wants_producer_ids()) ask_for_producer_ids();
  log_->flush();
  timer_.schedule(self_, log_->next_deadline(), *env_->time);
  if (rules_) timer_.schedule(self_, rules_->next_deadline(), *env_->time);
}

// -- time and end ---

void transaction_coordinator_state::upkeep() {
  if (!rules_) return;
  rules_->expire_ids(context());
  log_->upkeep();
  carry_out();
}

void transaction_coordinator_state::tick() {
  timer_.fired();
  log_->tick();
  if (rules_) rules_->tick(context());
  carry_out();
}

void transaction_coordinator_state::retire() {
  open_.clear(); // each hears that this is not its coordinator
  self_->quit();
}

transaction_coordinator_actor::behavior_type
transaction_coordinator(transaction_coordinator_state::pointer self, coordinator_log_options options,
                        int32_t partition_count) {
  supervise(self, options.env, transaction_coordinator_state::name);
  self->state.start(std::move(options), partition_count);
  return {
      [self](const ptr<transaction_command>& message) { self->state.handle(message); },
      [self](const ptr<transaction_message>& message) { self->state.receive(*message); },
      [self](routes_atom) { self->state.on_routes(); },
      [self](retire_atom) { self->state.retire(); },
      [self](upkeep_atom) { self->state.upkeep(); },
      [self](const ptr<coordinator_log_event>& message) { self->state.on_log_event(*message); },
      [self](const ptr<producer_ids_arrived>& message) { self->state.on_producer_ids(*message); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace pessoa::actors
