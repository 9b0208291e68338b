// InitProducerId: an id for an idempotent producer, given once. An epoch that a client wants to go on from (3) needs no
// state here: it gets a new id, as from Kafka. A transactional id is its coordinator's business.
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

kj::Promise<answer> init_transactions(const exchange& x, const init_producer_id_request& asked) {
  protocol::init_transactions request{*asked.transactional_id, asked.transaction_timeout_ms};
  if (asked.producer_id >= 0)
    request.from = {producer_id{asked.producer_id}, producer_epoch{asked.producer_epoch}};
  return x.to().ask_transaction(std::move(request)).then([x](result<protocol::transaction_answer> done) {
    init_producer_id_response out;
    out.producer_id = done ? done->producer.producer.value() : -1;
    out.producer_epoch = done ? done->producer.epoch.value() : int16_t{-1};
    if (!done)
      out.error_code =
          done.error().code == ec::not_leader ? +number::not_coordinator : x.number_of(done.error().code);
    return reply(x, out);
  });
}

} // namespace

template <>
kj::Promise<answer> init_producer_id_handler::handle(exchange x, init_producer_id_request asked) {
  auto refuse = [&x](int16_t code) {
    init_producer_id_response out;
    out.error_code = code;
    out.producer_epoch = -1;
    return reply(x, out);
  };
  if (asked.transactional_id && asked.transactional_id->empty()) return refuse(+number::invalid_request);
  // Both or none.
  if ((asked.producer_id == -1 && asked.producer_epoch >= 0)
      || (asked.producer_id >= 0 && asked.producer_epoch == -1))
    return refuse(+number::invalid_request);
  if (asked.transactional_id) return init_transactions(x, asked);
  if (const auto allowed = x.to().permit_producer_id(); !allowed)
    return refuse(x.number_of(allowed.error().code));
  return x.to().new_producer_id().then([x](result<producer_id> id) {
    if (!id && x.to().routes()->links.isolated && x.to().note_cut_off_request()) return closing(id.error());
    init_producer_id_response out;
    if (id) {
      out.producer_id = id->value();
    } else {
      out.error_code = x.number_of(id.error().code);
      out.producer_epoch = -1;
    }
    return reply(x, out);
  });
}

} // namespace pessoa::kafka
