#include "simulations/workload/queue_history.hpp"

#include "client/rpc/queue_calls.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace pessoa::sim {

namespace {

std::string job_name(const job_id& id) {
  return joined(id.at.topic, "[", id.at.partition, "] offset ", id.offset);
}

std::string moment_text(const queue_moment& when) { return joined(when.time / millisecond, " ms"); }

// -1 if the text begins with none.
int64_t leading_number(std::string_view text) {
  int64_t out = -1;
  std::from_chars(text.data(), text.data() + text.size(), out);
  return out;
}

std::string header_in(const dead_letter& letter, std::string_view name) {
  const auto found = letter.headers.find(std::string{name});
  return found == letter.headers.end() ? std::string{} : found->second;
}

// The other topics lose records to compaction and retention, which the queue counts as expired.
bool keeps_its_jobs(const std::string& topic) { return topic == job_topic || topic == kept_topic; }

// Its value begins with the number of its transaction.
bool was_planned(const transaction_history& transactions, const place& at, const job_content& content) {
  const auto number = static_cast<size_t>(leading_number(content.value.value_or("")));
  return number < transactions.all().size()
         && std::ranges::any_of(transactions.all()[number].records, [&](const planned_record& record) {
              return record.at == at && content == job_content{record.key, record.value};
            });
}

} // namespace

job_verdict draw_verdict(random_source& random, const queue_plan& plan, const job_id& id) {
  constexpr int64_t poison_every = 41; // such a record fails at each delivery
  if ((plan.may_exhaust() && id.offset % poison_every == 7) || chance(random, 8)) return job_verdict::release;
  // Letters must be frequent for a fault to meet one in flight.
  return chance(random, plan.has_letters ? 20 : 5) ? job_verdict::reject : job_verdict::accept;
}

job_content content_of(const client::received& record) {
  return {std::optional<std::string>{record.key}, std::optional<std::string>{record.value}};
}

void queue_history::call_failed(const std::string& who, const client::error& why) {
  if (why.code != ec::timed_out && why.code != ec::shutting_down && !past_.any_damaged())
    world_.fail("correct_clients_go_on", who + ": " + client::to_string(why));
}

void queue_history::fail(const char* check, const job_id& id, const std::string& what) {
  if (!past_.any_damaged()) world_.fail(check, joined(job_name(id), " ", what));
}

job_id queue_history::id_of(const place& at, int64_t offset, int32_t batch_epoch) const {
  return {at, offset, plan_.loses_tails ? batch_epoch : 0};
}

queue_history::job& queue_history::note(const job_id& id, const job_content& content) {
  auto& out = jobs_.try_emplace(id, job{content}).first->second;
  if (out.content != content) fail(answers, id, "was seen with two different contents");
  return out;
}

void queue_history::produced(const place& to, const job_content& content) {
  produced_[content.value.value_or("")] = {to, content};
}

// -- workers ---

void queue_history::check_origin(const job_id& id, const job_content& content) {
  const auto value = content.value.value_or("");
  if (id.at.topic == job_topic) {
    const auto found = produced_.find(value);
    if (found == produced_.end() || found->second != std::pair{id.at, content})
      fail(answers, id, "is delivered with a key or value that was not produced there");
    return;
  }
  if (!was_planned(*transactions_, id.at, content))
    return fail(answers, id, "is delivered with a key or value of no transaction");
  // The checkers of transactions fail if it is open or aborted, or turns out so.
  if (plan_.read_committed) transactions_->read_one(id.at, {id.offset, value});
}

void queue_history::delivered(const job_id& id, const job_content& content, int16_t count, queue_moment asked,
                              queue_moment answered) {
  check_origin(id, content);
  auto& known = note(id, content);
  // Accepting a dead record succeeds too, so a retry since the accepted delivery explains this one.
  for (const auto& [from, until] : known.accepted)
    if (until.number < asked.number && !may_be_retried(id, {from, answered}))
      fail(final_acceptance, id,
           joined("is delivered to a fetch of ", moment_text(asked), ", and its acceptance was confirmed at ",
                  moment_text(until)));
  if (count < 1) fail(answers, id, joined("has the delivery count ", count));
  known.deliveries.push_back({asked, answered, count});
  last_delivery_ = world_.now();
}

void queue_history::sent(const job_id& id, job_verdict says) {
  if (says != job_verdict::accept && says != job_verdict::reject) return;
  auto& known = jobs_.at(id);
  ++(says == job_verdict::accept ? known.acceptances : known.rejections);
  if (says == job_verdict::accept) known.acceptances_sent.push_back(now());
  if (!known.first_end) known.first_end = now();
}

void queue_history::confirmed(const job_id& id, job_verdict says, queue_moment asked) {
  auto& known = jobs_.at(id);
  if (says == job_verdict::reject) ++known.rejected;
  if (says != job_verdict::accept) return;
  known.accepted.push_back({asked, now()});
  has_accepted_ = true;
}

void queue_history::held(const job_id& id, queue_moment from, queue_moment until) {
  jobs_.at(id).hold = period{from, until};
}

void queue_history::refused(const job_id& id, job_verdict says) {
  auto& known = jobs_.at(id);
  if (says == job_verdict::accept) --known.acceptances;
  if (says == job_verdict::reject) --known.rejections;
  if (known.acceptances + known.rejections == 0) known.first_end.reset();
}

// -- the end ---

void queue_history::found_in_log(const job_id& id, const job_content& content) {
  note(id, content).is_in_log = true;
}

void queue_history::add_transactional_records() {
  if (transactions_ == nullptr) return;
  for (const auto& transaction : transactions_->all())
    for (const auto& record : transaction.records)
      if (record.at.topic == kept_topic && record.offset >= 0
          && (transaction.committed_because || !plan_.read_committed))
        found_in_log({record.at, record.offset}, {record.key, record.value});
}

bool queue_history::stays(const job_entry& entry) const {
  return keeps_its_jobs(entry.first.at.topic) && (entry.second.is_in_log || !plan_.loses_tails);
}

// Without letters nothing shows it: all its deliveries may have been in answers that were lost.
bool queue_history::may_be_exhausted(const job_id& id) const {
  return plan_.has_letters ? letters_.contains({id.at, id.offset}) : plan_.may_exhaust();
}

std::map<place, int64_t> queue_history::ends() const {
  std::map<place, int64_t> out;
  for (const auto& [id, known] : jobs_)
    if (known.is_in_log || !plan_.loses_tails) out[id.at] = id.offset + 1;
  return out;
}

std::optional<std::string> queue_history::unfinished() const {
  if (past_.any_damaged()) return std::nullopt;
  for (const auto& entry : jobs_) {
    const auto& [id, known] = entry;
    if (!stays(entry) || known.acceptances > 0 || may_be_exhausted(id)) continue;
    if (known.rejections > 0 && !plan_.has_letters) continue;
    return joined(job_name(id), " was delivered ", known.deliveries.size(), " times, and was not accepted",
                  plan_.has_letters ? ", and has no dead letter" : " or rejected");
  }
  return std::nullopt;
}

std::optional<std::string> queue_history::unfinished_retry() const {
  if (past_.any_damaged()) return std::nullopt;
  for (const auto& entry : jobs_) {
    const auto* retry = last_retry(entry.first);
    if (retry != nullptr && stays(entry) && entry.second.acceptances <= retry->accepted)
      return joined(job_name(entry.first),
                    " was not accepted and has not died since its retry was confirmed at ",
                    moment_text(*retry->answered));
  }
  return std::nullopt;
}

// -- dead letters ---

// A leader recognises a repeated letter only while it remembers the producer.
bool queue_history::may_repeat_letters() const {
  constexpr size_t producers_enough = 1000;
  return std::ranges::any_of(world_.nodes(), [this](const node_place& node) {
    return node.settings().producers_max < producers_enough
           || std::chrono::nanoseconds{world_.now()} > node.settings().producer_expiry;
  });
}

std::span<const queue_history::known_letter> queue_history::letters_of(const job_id& id) const {
  const auto found = letters_.find(id);
  return found == letters_.end() ? std::span<const known_letter>{} : found->second;
}

std::optional<job_id> queue_history::found_letter(int64_t at, const dead_letter& letter) {
  const auto partition = static_cast<int32_t>(leading_number(header_in(letter, letter_header::partition)));
  const job_id id{{header_in(letter, letter_header::topic), partition},
                  leading_number(header_in(letter, letter_header::offset))};
  if (std::ranges::count(plan_.topics, id.at.topic) == 0 || partition < 0 || id.offset < 0
      || header_in(letter, letter_header::group) != queue_name) {
    fail(letters, id, "is no record of the queue, and has a dead letter");
    return std::nullopt;
  }
  auto& all = letters_[id];
  if (std::ranges::count(all, at, &known_letter::at) > 0) return id;
  if (!all.empty() && !all.back().sent && !plan_.loses_tails && !may_repeat_letters())
    fail(letters, id, "has two dead letters, and the first was not retried");
  all.push_back({at, letter});
  return id;
}

void queue_history::check_letter(const job_entry& entry, const known_letter& letter,
                                 const known_letter* previous) {
  const auto& [id, known] = entry;
  const auto& copy = letter.record.content;
  if (copy != (plan_.copies ? known.content : job_content{}) && (stays(entry) || copy != job_content{}))
    return fail(letters, id, "has a dead letter with a wrong key or value");
  const auto count = leading_number(header_in(letter.record, letter_header::deliveries));
  if (header_in(letter.record, letter_header::message).find("rejected") != std::string::npos) {
    if (known.rejections <= (previous == nullptr || may_repeat_letters() ? 0 : previous->rejected))
      fail(letters, id, "has a dead letter for a rejection that no worker has sent");
    return;
  }
  if (count < plan_.delivery_limit)
    return fail(letters, id, joined("has a dead letter after only ", count, " deliveries"));
  // Accepting a dead record succeeds too. But no lock is so short that a first delivery could have died meanwhile.
  constexpr world_time lock_least = 900 * millisecond;
  if (!known.accepted.empty() && !may_be_retried(id, {{}, known.accepted.front().until})
      && known.deliveries.size() == 1 && known.deliveries.front().count == 1
      && known.accepted.front().until.time - known.deliveries.front().asked.time < lock_least)
    fail(letters, id, "was accepted at once, and has a dead letter");
}

// -- retries ---

queue_history::known_letter& queue_history::letter_at(const job_id& id, int64_t at) {
  return *std::ranges::find(letters_.at(id), at, &known_letter::at);
}

void queue_history::retry_sent(const job_id& id, int64_t at) {
  auto& letter = letter_at(id, at);
  if (letter.sent) return;
  letter.sent = now();
  if (const auto found = jobs_.find(id); found != jobs_.end()) {
    letter.accepted = std::ssize(found->second.accepted);
    letter.rejected = found->second.rejected;
  }
}

void queue_history::retry_answered(const job_id& id, int64_t at, client::letter_outcome outcome) {
  if (outcome == client::letter_outcome::foreign)
    fail(retries, id, "has a dead letter that the queue takes for another's");
  if (outcome == client::letter_outcome::expired && keeps_its_jobs(id.at.topic))
    fail(retries, id, "is in the log, and its retry says that it has expired");
  if (auto& letter = letter_at(id, at); !letter.answered) letter.answered = now();
}

bool queue_history::may_be_retried(const job_id& id, period within) const {
  return std::ranges::any_of(letters_of(id), [&](const known_letter& letter) {
    return letter.sent && letter.sent->number < within.until.number
           && (!letter.answered || letter.answered->number > within.from.number);
  });
}

const queue_history::known_letter* queue_history::last_retry(const job_id& id) const {
  const auto all = letters_of(id);
  return !all.empty() && all.back().answered ? &all.back() : nullptr;
}

// -- order ---

// Requires: `later` was delivered.
void queue_history::check_pair(const job_entry& earlier, const job_entry& later) {
  const auto& [id, known] = earlier;
  const auto overtaken = later.second.deliveries.front().answered;
  const bool came_again = std::ranges::any_of(known.deliveries, [&](const delivery& one) {
    return (one.asked.number > overtaken.number && !may_be_retried(earlier.first, {{}, one.answered}))
           || one.answered.number == overtaken.number;
  });
  const bool may_have_ended =
      (known.first_end && known.first_end->number < overtaken.number) || may_be_exhausted(id);
  if (came_again || !may_have_ended)
    fail(order, id,
         joined("was unfinished at ", moment_text(overtaken), ", when offset ", later.first.offset,
                " with the same key was delivered"));
}

// A record that is put back waits for a later one that is held, and then has its place before the others again.
void queue_history::check_retried_pair(const job_entry& earlier, const job_entry& later) {
  const auto& [id, known] = earlier;
  const auto& other = later.second;
  // The acceptance proves the hold only if nothing else can have finished the record.
  if (other.hold && other.acceptances == 1 && letters_of(later.first).empty())
    for (const auto& one : known.deliveries)
      if (other.hold->from.number < one.asked.number && one.answered.number < other.hold->until.number)
        fail(order, id,
             joined("was delivered at ", moment_text(one.answered), ", while offset ", later.first.offset,
                    " with the same key was held"));
  const auto* retry = last_retry(id);
  if (retry == nullptr) return;
  for (const auto& one : other.deliveries) {
    const auto is_before = [&](const queue_moment& sent) { return sent.number < one.answered.number; };
    if (one.asked.number > retry->answered->number
        && std::ranges::count_if(known.acceptances_sent, is_before) <= retry->accepted)
      fail(order, id,
           joined("was put back and unfinished at ", moment_text(one.answered), ", when offset ",
                  later.first.offset, " with the same key was delivered"));
  }
}

void queue_history::check_order() {
  std::map<std::pair<place, std::string>, std::vector<const job_entry*>> by_key;
  for (const auto& entry : jobs_) {
    const auto& key = entry.second.content.key;
    if (!key || !stays(entry)) continue;
    auto& earlier = by_key[{entry.first.at, *key}];
    if (!entry.second.deliveries.empty())
      for (const auto* one : earlier) {
        check_pair(*one, entry);
        if (!letters_of(one->first).empty()) check_retried_pair(*one, entry);
      }
    earlier.push_back(&entry);
  }
}

void queue_history::check_end() {
  if (plan_.by_key) check_order();
  // A letter does not say which of the records at its offset has died.
  if (plan_.loses_tails) return;
  for (const auto& entry : jobs_) {
    const known_letter* previous = nullptr;
    for (const auto& letter : letters_of(entry.first))
      check_letter(entry, letter, std::exchange(previous, &letter));
  }
}

} // namespace pessoa::sim
