#include "actors/coordinator/coordinator_log.hpp"

#include "actors/type_ids.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <iterator>

namespace pessoa::actors {

namespace {

constexpr size_t batch_bytes = 1u << 20; // a single decision may need more
constexpr size_t page_records = 1000;    // that other records may have to wait for
constexpr duration write_timeout = std::chrono::seconds{30};
constexpr duration commit_wait = std::chrono::seconds{10};
constexpr duration backoff_min = std::chrono::milliseconds{200}; // doubles with each failure
constexpr uint32_t backoff_doublings_max = 6;
// Time for the followers' tables to pass the new start of the log; a table that is behind it is rebuilt.
constexpr duration delete_delay = std::chrono::seconds{1};

std::vector<uint8_t> make_batch(const std::vector<keyed_record>& records, timestamp now) {
  batch_builder builder;
  for (auto& record : records) {
    record_view view;
    view.time = now;
    view.key = record.key;
    if (record.value) view.value = *record.value;
    builder.add(view);
  }
  return builder.finish();
}

uint64_t bytes_of(const std::vector<keyed_record>& records) {
  uint64_t out = 0;
  for (const auto& record : records)
    out += record.key.size() + (record.value ? record.value->size() : 0);
  return out;
}

} // namespace

coordinator_log::coordinator_log(coordinator_log_options options, owner& coordinator, event_sender send)
    : options_(std::move(options)), owner_(coordinator), send_(std::move(send)) {}

template <class T, class Handler>
responder_ptr<T> coordinator_log::reply_to(Handler handle) {
  return make_responder<T>([this, send = send_, attempt = attempt_, handle](result<T> outcome) {
    auto in_actor = [this, handle, outcome = std::move(outcome)] {
      outcome ? handle(*outcome) : become_backing_off(outcome.error());
    };
    send(std::make_shared<coordinator_log_event>(coordinator_log_event{attempt, std::move(in_actor)}));
  });
}

void coordinator_log::on_event(const coordinator_log_event& event) const {
  if (event.attempt == attempt_) event.handle();
}

// -- states ---

void coordinator_log::become_backing_off(const error& why) {
  auto& env = *options_.env;
  if (failures_ == 0 && why.code != ec::not_leader)
    env.log->warn("coordinator",
                  to_string(options_.key) + ": the coordinator's state is loaded again: " + to_string(why));
  ++attempt_;
  state_ = backing_off{env.time->now() + backoff_min * (1 << std::min(failures_, backoff_doublings_max))};
  ++failures_;
  owner_.drop_state();
}

void coordinator_log::become_loading() {
  state_ = loading{};
  // Behind all that this actor has sent to the leader: the end in the answer includes it.
  auto reply = reply_to<partition_status>([this](const partition_status& status) {
    std::get<loading>(state_) = {status.log_start, status.log_end, std::nullopt};
    await_commit();
  });
  caf::anon_send(options_.leader, std::make_shared<status_query>(status_query{std::move(reply)}));
}

// Consumers are served once the high watermark has reached the beginning of the epoch, and up to it: so the whole log is
// committed when its last record can be fetched.
void coordinator_log::await_commit() {
  auto& load = std::get<loading>(state_);
  load.retry_at.reset();
  auto command = std::make_shared<fetch_command>();
  command->from = std::max(load.log_start, load.log_end - 1);
  command->bytes_max = 1;
  command->deadline = options_.env->time->now() + (load.log_start < load.log_end ? commit_wait : duration{0});
  command->reply = reply_to<fetched>([this, end = load.log_end](const fetched& last) {
    if (last.next < end) {
      std::get<loading>(state_).retry_at = options_.env->time->now() + backoff_min;
      return;
    }
    send_query(end, [this, load_state = owner_.load_state()](table_view& table) -> result<table_answer> {
      PESSOA_TRY(auto state, load_state(table));
      return table_answer{[this, state = std::move(state)] {
        become_serving();
        state.deliver();
      }};
    });
  });
  caf::anon_send(options_.leader, std::move(command));
}

void coordinator_log::become_serving() {
  auto loaded = std::get<loading>(state_);
  auto& serves = state_.emplace<serving>();
  serves.log_start = loaded.log_start;
  serves.committed_end = loaded.log_end;
  failures_ = 0;
}

// -- time ---

std::optional<instant> coordinator_log::next_deadline() const {
  if (auto* waits = std::get_if<backing_off>(&state_)) return waits->until;
  if (auto* load = std::get_if<loading>(&state_)) return load->retry_at;
  return std::get<serving>(state_).delete_at;
}

void coordinator_log::tick() {
  auto due = next_deadline();
  if (!due || *due > options_.env->time->now()) return;
  if (std::holds_alternative<backing_off>(state_)) return become_loading();
  if (std::holds_alternative<loading>(state_)) return await_commit();
  delete_old_records();
}

// -- reading and writing ---

void coordinator_log::read(table_read work) {
  send_query(std::get<serving>(state_).committed_end, std::move(work));
}

void coordinator_log::send_query(offset end, table_read work) {
  auto reply = work ? reply_to<table_answer>([](const table_answer& answer) { answer.deliver(); }) : nullptr;
  caf::anon_send(options_.replica, std::make_shared<table_query>(
                                       table_query{options_.epoch, end, std::move(work), std::move(reply)}));
}

void coordinator_log::flush() {
  auto& serves = std::get<serving>(state_);
  if (serves.writing) return;
  auto records = continue_shortening();
  auto decided = owner_.next_batch(batch_bytes);
  serves.kept_bytes += bytes_of(records);
  serves.new_bytes += bytes_of(decided);
  if (serves.shortening) serves.shortening->on_append(decided);
  std::move(decided.begin(), decided.end(), std::back_inserter(records));
  if (!records.empty()) append(records, !decided.empty());
}

void coordinator_log::append(const std::vector<keyed_record>& records, bool has_decisions) {
  auto batch = make_batch(records, options_.env->time->wall());
  batch_limits limits;
  limits.batch_bytes_max = message_bytes_max;
  auto facts = validate_batch(batch, limits);
  if (!facts) return become_backing_off(facts.error());
  auto command = std::make_shared<produce_command>();
  command->facts = *facts;
  command->batch = std::shared_ptr<uint8_t[]>(new uint8_t[batch.size()]);
  std::copy(batch.begin(), batch.end(), command->batch.get());
  command->deadline = options_.env->time->now() + write_timeout;
  command->reply = reply_to<protocol::produced>(
      [this, has_decisions, count = facts->header.record_count](const protocol::produced& written) {
        auto& serves = std::get<serving>(state_);
        serves.writing = false;
        serves.committed_end = written.base + count;
        send_query(serves.committed_end, nullptr);
        if (has_decisions) owner_.on_batch_committed();
      });
  std::get<serving>(state_).writing = true;
  caf::anon_send(options_.leader, std::move(command));
}

// -- shortening ---

void coordinator_log::upkeep() {
  auto& serves = std::get<serving>(state_);
  auto length = serves.committed_end - serves.log_start;
  if (!serves.shortening && serves.new_bytes > options_.env->coordinator_log_bytes
      && protocol::log_shortening::is_due(static_cast<int64_t>(serves.new_bytes), serves.kept_bytes))
    begin_shortening();
  if (serves.shortening || length <= options_.env->coordinator_log_records) return;
  if (std::exchange(serves.checked_end, serves.committed_end) == serves.committed_end) return;
  read([this, length](table_view& table) -> result<table_answer> {
    return table_answer{[this, is_due = protocol::log_shortening::is_due(length, table.size())] {
      if (is_due && !std::get<serving>(state_).shortening) begin_shortening();
    }};
  });
}

void coordinator_log::begin_shortening() {
  auto& serves = std::get<serving>(state_);
  serves.shortening.emplace(serves.committed_end);
  serves.new_bytes = serves.kept_bytes = 0;
}

// Returns the records to append again. Requires: no batch is in flight.
std::vector<keyed_record> coordinator_log::continue_shortening() {
  auto& serves = std::get<serving>(state_);
  if (!serves.shortening || serves.delete_at) return {};
  auto records = serves.shortening->take_records();
  if (auto from = serves.shortening->request_page())
    read([this, from = std::move(*from)](table_view& table) -> result<table_answer> {
      PESSOA_TRY(auto page, protocol::read_page(table, from, page_records));
      return table_answer{[this, page = std::move(page)]() mutable {
        std::get<serving>(state_).shortening->on_page(std::move(page));
      }};
    });
  if (records.empty() && serves.shortening->is_complete())
    serves.delete_at = options_.env->time->now() + delete_delay;
  return records;
}

void coordinator_log::delete_old_records() {
  PESSOA_PROBE("coordinator_log_shortened");
  auto& serves = std::get<serving>(state_);
  serves.log_start = serves.shortening->begin();
  serves.shortening.reset();
  serves.delete_at.reset();
  auto reply = make_responder<offset>([env = options_.env, key = options_.key](const result<offset>& done) {
    if (!done && done.error().code != ec::not_leader)
      env->log->warn("coordinator", to_string(key) + " cannot be shortened: " + to_string(done.error()));
  });
  caf::anon_send(options_.leader, std::make_shared<delete_records_command>(
                                      delete_records_command{serves.log_start, std::move(reply)}));
}

} // namespace pessoa::actors
