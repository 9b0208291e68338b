// The coordinator and its participants: grants, markers, and inquiries about open transactions.
#include "protocol/transaction/transaction_coordinator.hpp"

#include "schema/probes.hpp"
#include "schema/topic_ownership.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr duration marker_backoff_min = std::chrono::milliseconds{50},
                   marker_backoff_max = std::chrono::seconds{1};

} // namespace

void transaction_coordinator::receive(const peer::transaction_message& message, const context& at) {
  if (const auto* asked = std::get_if<peer::grant_request>(&message.what)) grant(message, *asked, at);
  if (const auto* asked = std::get_if<peer::open_inquiry>(&message.what)) answer_inquiry(message, *asked, at);
  auto* of = find(message.producer);
  if (of == nullptr) return;
  if (const auto* done = std::get_if<peer::markers_committed>(&message.what))
    acknowledge(*of, message.participant, done->number, at);
  if (const auto* asked = std::get_if<peer::abort_request>(&message.what))
    handle_abort(*of, message, *asked, at);
  schedule(*of);
}

void transaction_coordinator::handle_abort(entry& of, const peer::transaction_message& message,
                                           const peer::abort_request& asked, const context& at) {
  if (producer_identity{message.producer, asked.epoch} != of.state.record().current) return;
  if (!asked.outdated && of.state.uses(message.participant)) fence(of, at);
  if (!asked.outdated || lacks_producer_id(of)) return;
  // This log is older than the participant's. Other participants may know still later epochs.
  PESSOA_PROBE("lost_epochs_skipped");
  decide(of, {.result = transaction_result::fenced, .skips_epochs = true}, at);
}

peer::transaction_message transaction_coordinator::answer_to(const peer::transaction_message& asked,
                                                             peer::transaction_message::content what) const {
  return {asked.participant, asked.producer, std::move(what), asked.participant_epoch, start_.epoch};
}

void transaction_coordinator::grant(const peer::transaction_message& message,
                                    const peer::grant_request& asked, const context& at) {
  auto refuse_grant = [&](ec why) { tell_proven(answer_to(message, peer::grant_answer{asked.token, why})); };
  auto* of = find(message.producer);
  if (of == nullptr) return refuse_grant(ec::unknown_producer);
  auto& state = of->state;
  if (!asked.origin.principal.empty() && !at.may_write(asked.origin, state.record().id)) {
    // The rule that allows it may not have reached this node yet.
    if (at.applied >= asked.index) refuse_grant(ec::transactional_id_denied);
    return;
  }
  if (producer_identity{message.producer, asked.epoch} != state.record().current)
    return refuse_grant(ec::producer_fenced);
  if (!asked.owner.empty() && !is_transactional_id_of(asked.owner, state.record().id))
    return refuse_grant(ec::topic_owned);
  if (!asked.adds && !(state.is_open() && state.uses(message.participant)))
    return refuse_grant(ec::transaction_aborted);
  if (!state.may_begin()) return; // the participant asks again
  begin(*of, at);
  if (asked.last_number >= state.record().number) { // this log is older than the participant's
    PESSOA_PROBE("lost_numbers_skipped");
    state.skip_numbers_up_to(asked.last_number);
    write(*of);
  }
  if (state.use(message.participant, asked.index, at.now)) write(*of);
  tell(*of, answer_to(message, peer::grant_answer{asked.token, ec::none, state.record().number,
                                                  state.owed_to(message.participant)}));
}

void transaction_coordinator::answer_inquiry(const peer::transaction_message& message,
                                             const peer::open_inquiry& asked, const context& at) {
  auto* of = find(message.producer);
  if (of != nullptr && !of->state.owed_to(message.participant).empty())
    return send_markers_to(*of, message.participant);
  if (of != nullptr && producer_identity{message.producer, asked.epoch} == of->state.record().current
      && of->state.uses(message.participant) && asked.last_number < of->state.record().number) {
    if (!of->state.is_open()) PESSOA_PROBE("open_transaction_reported");
    return begin(*of, at);
  }
  tell_proven(answer_to(message, peer::unknown_transaction{asked}));
}

// -- markers ---

void transaction_coordinator::send_markers_to(const entry& of, const partition_key& participant) {
  auto owed = of.state.owed_to(participant);
  const auto producer = owed.back().producer;
  tell(of, peer::transaction_message{participant, producer, peer::write_markers{std::move(owed)}, no_epoch,
                                     start_.epoch});
}

void transaction_coordinator::send_markers(entry& of, const context& at) {
  const auto& record = of.state.record();
  // While the decision is not committed, a repetition would only queue up behind the first sending.
  const bool queued = of.backoff > duration{0} && of.written > log_.committed_so_far();
  bool topic_deleted = false;
  for (const auto& participant : of.state.unacknowledged()) {
    if (at.applied >= record.known_at && !at.has_topic(participant.topic)) {
      topic_deleted = of.state.acknowledge(participant, record.number);
    } else if (!queued) {
      send_markers_to(of, participant);
    }
  }
  const auto least = std::min(marker_backoff_min + 3 * start_.settings.round_trip, marker_backoff_max);
  of.backoff = std::clamp(2 * of.backoff, least, marker_backoff_max);
  of.resend_at = at.now + of.backoff;
  owing_.insert(record.id);
  if (topic_deleted) write_later(of, at.now);
  settle(of);
}

void transaction_coordinator::resend_markers(const context& at) {
  for (const auto& id : std::set{owing_}) {
    auto& of = entries_.at(id);
    of.backoff = marker_backoff_min / 2;
    send_markers(of, at);
    schedule(of);
  }
  retry_waiting(at);
}

void transaction_coordinator::acknowledge(entry& of, const partition_key& participant, int64_t number,
                                          const context& at) {
  const bool was_blocked = !of.state.may_begin();
  if (!of.state.acknowledge(participant, number)) return;
  settle(of);
  if (of.state.record().owed.empty()) write_later(of, at.now);
  if (was_blocked && of.state.may_begin()) retry_waiting(at);
}

void transaction_coordinator::after_markers(entry& of, marker_wait wait) {
  of.waits.push_back(std::move(wait));
  settle(of);
}

void transaction_coordinator::settle(entry& of) {
  std::erase_if(of.waits, [&](const marker_wait& wait) {
    if (of.state.owes_below(wait.below, wait.participants)) return false;
    tell(of, reply{wait.id, transaction_answer{wait.answer}});
    return true;
  });
  confirm_pauses();
  if (!of.state.record().owed.empty()) return;
  of.resend_at.reset();
  owing_.erase(of.state.record().id);
}

} // namespace pessoa::protocol
