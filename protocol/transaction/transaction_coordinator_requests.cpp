// The requests of producers and operators.
#include "protocol/transaction/transaction_coordinator.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::protocol {

namespace {

error unknown_id(ec code, const std::string& id) {
  return {code, "there is no transactional id " + pessoa::quoted(id)};
}

} // namespace

void transaction_coordinator::handle(request_id id, transaction_request request, uint64_t connection,
                                     const context& at) {
  waiting_request asked{id, std::move(request), connection, at.now + wait_max};
  if (!try_request(asked, at)) waiting_.push_back(std::move(asked));
}

bool transaction_coordinator::try_request(const waiting_request& asked, const context& at) {
  const bool done =
      std::visit([&](const auto& request) { return perform(asked, request, at); }, asked.request);
  if (const auto* id = transactional_id_of(asked.request))
    if (auto* of = find(*id)) schedule(*of);
  return done;
}

void transaction_coordinator::retry_waiting(const context& at) {
  for (auto& asked : std::exchange(waiting_, {}))
    if (!try_request(asked, at)) waiting_.push_back(std::move(asked));
}

bool transaction_coordinator::is_in_order(const waiting_request& from, entry& of,
                                          const producer_identity& sender) {
  if (sender != of.state.record().current) return true;
  of.connection = std::max(of.connection, from.connection);
  if (of.connection == from.connection) return true;
  PESSOA_PROBE("older_connection_closed");
  answer_now(from.id, {ec::disconnected,
                       "this connection is older than the producer's newest one, or than its coordinator"});
  return false;
}

// -- InitProducerId ---

result<void> transaction_coordinator::check_init(const init_transactions& asked) const {
  if (asked.id.empty() || asked.id.size() > transactional_id_bytes_max)
    return error{ec::invalid_argument, joined("a transactional id has 1 to ", transactional_id_bytes_max,
                                              " bytes, not ", asked.id.size())};
  const auto max_ms = start_.settings.timeout_max / std::chrono::milliseconds{1};
  if (asked.timeout_ms <= 0 || asked.timeout_ms > max_ms)
    return error{ec::invalid_transaction_timeout,
                 joined("a transaction's timeout is 1 to ", max_ms, " ms, not ", asked.timeout_ms)};
  if (entries_.size() >= start_.settings.ids_max && !entries_.contains(asked.id))
    return error{
        ec::overloaded,
        joined("this coordinator has ", start_.settings.ids_max,
               " transactional ids, which is the limit: reuse ids; idle ones expire after seven days")};
  return {};
}

bool transaction_coordinator::perform(const waiting_request& from, const init_transactions& asked,
                                      const context& at) {
  if (auto valid = check_init(asked); !valid) {
    answer_now(from.id, valid.error());
    return true;
  }
  auto* of = find(asked.id);
  const bool new_instance = of == nullptr || asked.from.producer == no_producer;
  if (of == nullptr) {
    wants_ids_ = free_ids_.empty();
    if (wants_ids_) return false;
    of = &add_entry({asked.id}, at.now);
  }
  const auto& record = of->state.record();
  if (new_instance || asked.from == record.current) {
    if (lacks_producer_id(*of)) return false;
    of->state.set_timeout(asked.timeout_ms);
    of->state.touch(at.wall);
    decide(*of, {.result = transaction_result::fenced, .new_instance = new_instance}, at);
    of->connection = from.connection;
  } else if (asked.from == record.previous) {
    write(*of); // a repeat: the record is its proof
  } else {
    refuse(from.id, {ec::producer_fenced, of->state.refusal_of(asked.from).message});
    return true;
  }
  of->last_request = at.now;
  after_markers(*of, {from.id, record.current, record.number, std::nullopt, from.deadline});
  return true;
}

// -- AddPartitionsToTxn and AddOffsetsToTxn ---

bool transaction_coordinator::perform(const waiting_request& from, const add_participants& asked,
                                      const context& at) {
  auto* of = find(asked.id);
  if (of != nullptr && !is_in_order(from, *of, asked.from)) return true;
  if (of == nullptr || asked.from != of->state.record().current || asked.from.producer == no_producer) {
    refuse(from.id,
           of != nullptr ? of->state.refusal_of(asked.from) : unknown_id(ec::unknown_producer, asked.id));
    return true;
  }
  if (!of->state.may_begin()) return false;
  begin(*of, at);
  of->state.use_old_protocol();
  for (const auto& participant : asked.participants)
    of->state.use(participant, at.applied, at.now);
  write(*of);
  after_markers(*of, {from.id, asked.from, of->state.record().number, asked.participants, from.deadline});
  return true;
}

// -- EndTxn ---

void transaction_coordinator::repeat_end(request_id id, const entry& of, const end_transaction& asked) {
  const auto& record = of.state.record();
  const bool repeats = asked.from == record.previous;
  if (repeats && asked.commit == (record.last_result == transaction_result::committed)) {
    PESSOA_PROBE("end_of_transaction_repeated");
    return tell_proven(reply{id, transaction_answer{record.current}});
  }
  if (repeats && record.last_result != transaction_result::fenced)
    return refuse(id,
                  {ec::invalid_transaction_state, joined("the last transaction of ", pessoa::quoted(asked.id),
                                                         " was ", asked.commit ? "aborted" : "committed")});
  if (asked.from == record.current)
    return refuse(id, {ec::invalid_transaction_state,
                       "transactional id " + pessoa::quoted(asked.id) + " has no open transaction"});
  refuse(id, of.state.refusal_of(asked.from));
}

bool transaction_coordinator::perform(const waiting_request& from, const end_transaction& asked,
                                      const context& at) {
  auto* of = find(asked.id);
  if (of == nullptr || asked.from.producer == no_producer) {
    refuse(from.id, unknown_id(ec::unknown_producer, asked.id));
    return true;
  }
  if (!asked.version_2 && !is_in_order(from, *of, asked.from)) return true;
  const auto& record = of->state.record();
  if (asked.from != record.current
      || (!of->state.is_used() && !of->state.is_open() && (asked.commit || !asked.version_2))) {
    repeat_end(from.id, *of, asked);
    return true;
  }
  if (asked.commit && defers_commit(from, *of)) return false;
  const bool raises_epoch = asked.version_2 || !record.old_protocol;
  if (raises_epoch && lacks_producer_id(*of)) return false;
  of->state.touch(at.wall);
  of->last_request = at.now;
  decide(*of,
         {asked.commit ? transaction_result::committed : transaction_result::aborted, raises_epoch,
          asked.version_2},
         at);
  tell(*of, reply{from.id, transaction_answer{record.current}});
  return true;
}

// -- operators ---

bool transaction_coordinator::perform(const waiting_request& from, const force_abort& asked,
                                      const context& at) {
  auto* of = find(asked.id);
  if (of == nullptr) {
    refuse(from.id, unknown_id(ec::not_found, asked.id));
    return true;
  }
  const auto& record = of->state.record();
  if (!of->state.is_open() && !of->state.is_used()) {
    refuse(from.id,
           {ec::not_found, "transactional id " + pessoa::quoted(asked.id) + " has no open transaction"});
    return true;
  }
  if (!fence(*of, at)) return false;
  tell(*of, reply{from.id, transaction_answer{record.current}});
  return true;
}

bool transaction_coordinator::perform(const waiting_request& from, const describe_transaction& asked,
                                      const context& /*at*/) {
  if (const auto* of = find(asked.id))
    tell(*of, reply{from.id, transaction_answer{{}, {of->state.describe(true)}}});
  else
    refuse(from.id, unknown_id(ec::not_found, asked.id));
  return true;
}

bool transaction_coordinator::perform(const waiting_request& from, const list_transactions& /*asked*/,
                                      const context& /*at*/) {
  transaction_answer out;
  out.listed.reserve(entries_.size());
  for (const auto& [id, of] : entries_)
    out.listed.push_back(of.state.describe(false));
  told_.emplace(log_.decided(), reply{from.id, std::move(out)});
  return true;
}

} // namespace pessoa::protocol
