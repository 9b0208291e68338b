// The steps by which a partition's dying records become done, and dead ones open again.
#include "protocol/queue/deleted_chooser.hpp"
#include "protocol/queue/queue_partition.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/probes.hpp"
#include "schema/records/queue_defaults.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr duration letter_retry_pause = std::chrono::milliseconds{200};
constexpr duration letter_pause_max =
    std::chrono::seconds{3}; // each attempt reads and copies the records again
// After `pessoa recover`, the metadata may never reach the index at which a target was chosen.
constexpr duration metadata_wait_max = std::chrono::minutes{1};

} // namespace

void queue_partition::write_letters() {
  if (!records_->has_dying()) return letter_trouble_.clear();
  if (letter_task_ != 0 || context_.now < letter_retry_at_ || !choose_target()) return;
  if (!letters_->has_producer()) {
    letter_task_ = context_.start_task(key_, allocate_producer{});
    return;
  }
  if (!letters_->has_batch() && context_.memory.letters->is_full()) {
    letter_retry_at_ = context_.now + letter_retry_pause;
    return;
  }
  if (!letters_->has_batch()) {
    const auto origin = admit_letters();
    if (!origin) return;
    const auto unread = letters_->prepare(*records_, cache_, context_.config.copies_records, *origin,
                                          *context_.memory.letters);
    if (!unread) return fail_letters(unread.error());
    if (*unread) return read(**unread);
  }
  if (stored_version_ < letters_->required_version()) return;
  const partition_key target{letters_->state().target, partition_id{0}};
  letter_task_ = context_.start_task(key_, call_node{peer::append_letters{target, letters_->batch()}});
}

// An intent was allowed when it was made, and is finished, because its letters may be there already.
std::optional<letter_origin> queue_partition::admit_letters() {
  const auto& cluster = context_.cluster;
  const auto& config = context_.config;
  const auto topic = cluster.name_of(key_.topic);
  if (topic.empty()) return std::nullopt; // deleted: its leader is about to end
  const auto verdict = judge_letters(cluster.access(), context_.group, config, context_.chooser, topic);
  if (!verdict.refusal.empty() && !letters_->has_intent()) {
    letters_->drop_batch();
    fail_letters(
        {ec::topic_denied,
         joined(verdict.refusal, "; ",
                letter_remedy(context_.group, config, unless_deleted(cluster.access(), context_.chooser),
                              cluster.feature_level() >= level_with_safe_defaults))});
    return std::nullopt;
  }
  // It is stored with the first intent.
  if (retries_.series == 0) retries_.series = std::max<int64_t>(context_.wall.value(), 1);
  // The verdict says nothing about the earlier target of an intent.
  const bool is_judged = cluster.access().mode != security_mode::enforcing
                         || cluster.name_of(letters_->state().target) == config.dead_letter_topic;
  return letter_origin{context_.group,
                       topic,
                       key_.index,
                       cluster.log_start(key_),
                       context_.wall,
                       retries_.series,
                       verdict.has_reasons && is_judged};
}

// An intent is finished with its own target, because its letters may be there already.
bool queue_partition::choose_target() {
  const auto& cluster = context_.cluster;
  const auto& chosen = letters_->state();
  if (letters_->has_intent() && !cluster.name_of(chosen.target).empty()) return true;
  if (cluster.index() < chosen.chosen_at && context_.now < claimed_at_ + metadata_wait_max) {
    letter_retry_at_ = context_.now + letter_retry_pause;
    return false;
  }
  if (letters_->has_intent()) letters_->set_target({}, cluster.index(), *records_);
  if (context_.config.dead_letter_topic.empty()) {
    bury_without_letters();
    return false;
  }
  unlettered_.clear();
  const auto& name = context_.config.dead_letter_topic;
  const auto target = cluster.dead_letter_target(name);
  if (!target) {
    // Only the queue's own, because naming another topic needs no right to create it.
    if (target.error().code == ec::unknown_topic && is_own_letter_topic(context_.group, name))
      letter_task_ = context_.start_task(key_, create_letter_topic{name});
    else
      fail_letters(target.error());
    return false;
  }
  if (*target != chosen.target) letters_->set_target(*target, cluster.index(), *records_);
  return true;
}

// Only after a store, whose answer has the settings: a dead-letter topic may have been named a moment ago.
void queue_partition::bury_without_letters() {
  letter_trouble_.clear();
  if (!unlettered_.empty() && stored_version_ < unlettered_version_) return;
  records_->bury(std::exchange(unlettered_, {}));
  for (const auto& record : records_->all())
    if (record.status.is_dying()) unlettered_.push_back(record.at);
  if (unlettered_.empty()) return;
  records_->note_change();
  unlettered_version_ = records_->version();
}

void queue_partition::finish_letter_task(const task_outcome& outcome) {
  if (outcome ? std::holds_alternative<std::monostate>(*outcome) : outcome.error().code == ec::topic_exists) {
    letter_retry_at_ = context_.now + letter_retry_pause; // until this node has heard of the topic
    return;
  }
  if (outcome) {
    letter_trouble_.clear();
    letter_pause_ = duration{0};
    if (const auto* written = answer_in<peer::partition_bounds>(outcome)) lower_mark(written->high_watermark);
    const auto* producer = std::get_if<producer_id>(&*outcome);
    return producer != nullptr ? letters_->set_producer(*producer, *records_) : letters_->written(*records_);
  }
  // The leader looks for a duplicate first, so these say that the letters are not there.
  const auto code = outcome.error().code;
  if (code == ec::out_of_order_sequence || code == ec::invalid_producer_epoch)
    letters_->set_producer(no_producer, *records_);
  if (code == ec::invalid_config) letters_->set_target({}, context_.cluster.index(), *records_);
  fail_letters(outcome.error());
  letters_->drop_batch();
  letter_pause_ = std::clamp(2 * letter_pause_, letter_retry_pause, letter_pause_max);
  letter_retry_at_ = context_.now + letter_pause_;
}

void queue_partition::fail_letters(const error& why) {
  letter_retry_at_ = context_.now + letter_retry_pause;
  letter_trouble_ = joined("its dead letters cannot be written: ", why.message);
}

// -- retries ---

// A dead-letter topic that has lost its tail gives offsets below the mark to new letters.
void queue_partition::lower_mark(offset batch_end) {
  const auto& written = letters_->state();
  const auto first = batch_end - std::ssize(written.intent);
  if (batch_end != no_offset) retries_.truncate(written.target, first);
}

std::vector<retry_outcome> queue_partition::retry(const retry_request& asked) {
  if (retries_.series == 0 || asked.series != retries_.series)
    return std::vector(asked.letters.size(), retry_outcome::foreign);
  std::vector<retry_outcome> out;
  for (const auto& letter : asked.letters) {
    const auto outcome = retry_one(letter, asked);
    if (!outcome) break;
    out.push_back(*outcome);
    if (outcome == retry_outcome::too_many_ranges) break; // the next range may include this letter
  }
  return out;
}

std::optional<retry_outcome> queue_partition::retry_one(const retry_request::letter& letter,
                                                        const retry_request& asked) {
  const auto& letter_topic = asked.letter_topic;
  // Also below the mark, so that the repetition of a call without an answer still tells of it.
  const bool is_gone = !asked.discards && letter.record < context_.cluster.log_start(key_);
  const auto outcome = is_gone ? retry_outcome::expired : retry_outcome::retried;
  if (retries_.has_retried(letter_topic, letter.at)) {
    PESSOA_PROBE("queue_retry_repeated");
    return outcome;
  }
  const letter_range covered{letter.from, letter.at + 1};
  if (!retries_.has_room(letter_topic, covered)) return retry_outcome::too_many_ranges;
  const auto open = records_->between(letter.record, letter.record);
  if (!open.empty() && open.front().status.is_dying()) return std::nullopt;
  if (open.empty() && !is_gone && !asked.discards && letter.record < records_->end()) {
    const auto count = records_->all().size();
    if (count >= static_cast<size_t>(context_.config.open_max)
        || (context_.memory.records->is_full() && count >= open_records_guaranteed))
      return std::nullopt;
    PESSOA_PROBE("queue_letter_retried");
    records_->reopen(letter.record);
  }
  retries_.add(letter_topic, covered);
  if (retries_.mark_in(letter_topic) <= letter.at) PESSOA_PROBE("queue_letter_retried_ahead");
  asked.discards ? records_->count_discard() : records_->count_retry(is_gone);
  return outcome;
}

} // namespace pessoa::protocol
