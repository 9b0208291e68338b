// The leader's part in the index: lookups, conditional appends, and what retention and compaction owe to it.
#include "actors/index/replica_index.hpp"
#include "actors/leader/leader_state.hpp"
#include "actors/type_ids.hpp"
#include "protocol/index/index_checks.hpp"
#include "schema/base/joined.hpp"
#include "schema/due_time.hpp"
#include "schema/index_errors.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

using step_kind = protocol::key_step::kind;

error index_is_behind(const partition_key& key, const replica_index* index, offset needed) {
  return {ec::overloaded,
          joined("the index of partition ", key.index, " has reached offset ",
                 index != nullptr ? index->position() : offset{0}, " of ", needed),
          error_reason::index_behind};
}

error leader_is_cut_off(const partition_key& key) {
  return {ec::leader_not_available,
          joined("the leader of partition ", key.index,
                 " reaches neither a controller nor all its in-sync replicas, so another node may have newer "
                 "records"),
          error_reason::leader_cut_off};
}

error due_time_is_stray(const std::string& topic) {
  auto why = index_is_missing(topic, index_due_setting);
  why.code = ec::invalid_record;
  why.message = joined("a record has the header ", due_header, ", and its job would run at once, because ",
                       why.message, ", or leave the header out");
  return why;
}

// The log may lose its start, and the node its index, during a lookup.
error as_lookup_error(const error& why) {
  const bool passes =
      why.code == ec::offset_out_of_range || why.code == ec::disk_full || why.code == ec::storage_failed;
  return passes ? error{ec::overloaded, "the index cannot be used now: " + why.message,
                        error_reason::index_behind}
                : why;
}

bool tells_of_absence(const index_answer& answer) {
  if (const auto* newest = std::get_if<newest_records>(&answer))
    return std::ranges::any_of(newest->records, [](const auto& record) { return !record; });
  return std::holds_alternative<key_history>(answer);
}

error is_too_large(const std::string& topic, partition_id partition, offset at) {
  const auto flags = joined("-p ", partition, " -o ", at, " -n 1");
  return {ec::message_too_large, joined("the record at offset ", at, " has more than the ",
                                        rpc_part_bytes_max, " bytes that a lookup returns: read it with ",
                                        cited(command_for("consume", topic, flags.c_str())))};
}

} // namespace

void leader_state::set_index(std::shared_ptr<replica_index> index) {
  const bool had_keys = index_ != nullptr && index_->kinds().keys;
  if (index != index_) placement_question_ = 0;
  index_ = std::move(index);
  examined_start_ = no_offset;
  if (index_ == nullptr) return note_index_obstacle({});
  if (config_.index_keys && keyed_ == nullptr)
    keyed_ = std::make_unique<keyed_state>(keyed_state{protocol::key_requests{*leader_}});
  if (config_.index_keys && !had_keys) keyed_->checked_from = leader_->log_end();
  index_->advance(log_, leader_->high_watermark());
  examine_index();
}

void leader_state::follow_index() {
  if (index_ != nullptr) {
    index_->advance(log_, leader_->high_watermark());
    examine_index();
  }
  if (keyed_ != nullptr) take(keyed_->rules.advance(env_->time->now()));
}

offset leader_state::compactable_end() const {
  return index_ != nullptr ? std::min(leader_->last_stable(), index_->position()) : leader_->last_stable();
}

// -- appends ---

result<void> leader_state::check_for_index(produce_command& command) {
  // The letters of a queue on a node of 0.6 have the header of their job.
  const bool has_due_time = command.facts.has_due_header && !command.dead_letters;
  if (has_due_time && !config_.index_due && !command.restored) return due_time_is_stray(topic_name());
  if (command.restored || !(config_.index_keys || (config_.index_due && has_due_time))) return {};
  PESSOA_TRY(auto hashes, protocol::check_indexed_batch({command.batch.get(), command.facts.header.size()},
                                                        config_, {leader_->key().index, config_.partitions},
                                                        env_->time->wall(), command.dead_letters));
  if (config_.index_keys) command.key_hashes = std::move(hashes);
  return {};
}

result<void> leader_state::check_key_request() const {
  constexpr size_t requests_max = 10'000;
  if (index_ == nullptr || !config_.index_keys)
    return error{ec::leader_not_available, "the partition's leader has not heard of index.keys yet"};
  if (keyed_->rules.size() >= requests_max)
    return error{ec::overloaded, "too many lookups wait for this partition"};
  return {};
}

void leader_state::begin_conditional(ptr<produce_command> command) {
  if (protocol::find_duplicate(leader_->producers(), command->facts.header) != nullptr)
    return submit(std::move(command));
  auto admitted = leader_->check_epoch(command->known_epoch);
  if (admitted) admitted = check_key_request();
  if (!admitted) return command->reply->answer(admitted.error());
  const auto id = next_id_++;
  const auto& [key, expected] = *command->condition;
  const auto steps = keyed_->rules.append(id, index_hash_of(as_bytes(key)), expected, command->deadline);
  keyed_->open.emplace(id, key_request{std::move(command), nullptr});
  take(steps);
  if (!leader_->serves()) wait_for_offsets(key_request_id{0}); // that summons the followers
}

void leader_state::refuse(ptr<produce_command> command, offset present) {
  const auto& header = command->facts.header;
  // An earlier attempt may have been appended since this one came.
  if (protocol::find_duplicate(leader_->producers(), header) != nullptr) return submit(std::move(command));
  env_->counters->conditions_failed.fetch_add(1, std::memory_order_relaxed);
  const auto expected = command->condition->expected;
  // A key can be absent again, but a record cannot be its newest again.
  const bool is_past = expected != no_offset
                       && (present == no_offset ? expected < leader_->high_watermark() : expected < present);
  const bool is_remembered = header.idempotent()
                             && (leader_->producers().find(header.producer) != nullptr
                                 || leader_->known_producers() < env_->logs.producers_max / 2);
  using kind = protocol::produced::conflict_kind;
  command->reply->answer(protocol::produced{present, no_timestamp, leader_->log_start(), false,
                                            is_past && is_remembered ? kind::for_good : kind::for_now});
}

// -- lookups ---

void leader_state::query(const ptr<index_query>& query) {
  const auto& what = query->what;
  if (std::holds_alternative<list_due_jobs>(what) || std::holds_alternative<count_jobs>(what))
    return ask_index(query);
  if (auto admitted = check_key_request(); !admitted) return query->reply->answer(admitted.error());
  if (std::holds_alternative<find_misplaced>(what) && leader_->high_watermark() < keyed_->checked_from)
    return query->reply->answer(
        error{ec::overloaded, "records from before index.keys are not committed yet"});
  const auto id = next_id_++;
  keyed_->open.emplace(id, key_request{nullptr, query, std::nullopt, env_->time->wall()});
  take(keyed_->rules.read(id, query->deadline));
  carry_out({});
}

// A queue's dispatcher confirms the leadership by its own means.
void leader_state::ask_index(const ptr<index_query>& query) {
  if (index_ == nullptr || !config_.index_due || !leader_->serves())
    return query->reply->answer(
        error{ec::leader_not_available, "the partition's leader has no index of due times yet"});
  note_log_used();
  // The reply is made here, so that a question that is dropped tells how far the index has come.
  const auto needed = leader_->high_watermark();
  auto reply = make_responder<index_answer>(
      [query](result<index_answer> answer) { query->reply->answer(std::move(answer)); },
      index_is_behind(leader_->key(), index_.get(), needed));
  index_->ask({query->what,
               {.now = env_->time->wall()},
               needed,
               query->deadline,
               [reply](result<index_answer> answer, offset /*position*/) {
                 reply->answer(answer ? std::move(answer) : as_lookup_error(answer.error()));
               }});
  next_job();
}

void leader_state::take(const protocol::key_steps& steps) {
  for (const auto& step : steps) {
    const auto found = keyed_->open.find(step.id);
    if (found == keyed_->open.end()) continue;
    if (step.what == step_kind::confirm) {
      wait_for_offsets(key_request_id{step.id});
    } else if (step.what == step_kind::look_up) {
      look_up(step, found->second);
    } else if (step.what == step_kind::deliver) {
      auto request = std::move(keyed_->open.extract(found).mapped());
      const auto* newest = std::get_if<newest_records>(&*request.answer);
      env_->counters->index_lookups.fetch_add(newest != nullptr ? newest->records.size() : 1,
                                              std::memory_order_relaxed);
      request.read->reply->answer(std::move(*request.answer));
    } else if (step.what == step_kind::append) {
      env_->counters->conditions_met.fetch_add(1, std::memory_order_relaxed);
      submit(std::move(keyed_->open.extract(found).mapped().append));
    } else if (step.what == step_kind::refuse) {
      refuse(std::move(keyed_->open.extract(found).mapped().append), step.position);
    } else if (step.what == step_kind::expire) {
      expire_before(step.position);
    } else {
      if (step.what == step_kind::index_is_behind)
        env_->counters->index_timeouts.fetch_add(1, std::memory_order_relaxed);
      fail_key_request(step.id, time_out_error(step));
    }
  }
}

error leader_state::time_out_error(const protocol::key_step& step) const {
  const auto partition = leader_->key().index;
  if (step.what == step_kind::index_is_behind)
    return index_is_behind(leader_->key(), index_.get(), step.position);
  if (leader_->cut_off()) return leader_is_cut_off(leader_->key());
  if (step.what == step_kind::transaction_is_open)
    return {ec::overloaded, joined("the key's record at offset ", step.position,
                                   " is in an open transaction; 'pessoa txn list' shows those")};
  if (step.what == step_kind::expiry_is_held)
    return {
        ec::overloaded,
        joined("a record of the key is beyond retention.ms, and expires when the transaction has ended that "
               "is open from offset ",
               step.position, " of partition ", partition, " on; 'pessoa txn list' shows those")};
  if (step.what == step_kind::expiry_is_unsettled)
    return {
        ec::leader_not_available,
        joined("the records of partition ", partition, " below offset ", step.position,
               " are gone only when enough in-sync replicas have removed them, and they have not in time; "
               "'pessoa status' shows what fails")};
  return {ec::leader_not_available, joined("the replicas of partition ", partition,
                                           " have not confirmed its leader or its newest records in time")};
}

void leader_state::look_up(const protocol::key_step& step, const key_request& request) {
  if (index_ == nullptr || !config_.index_keys) return fail_key_request(step.id, check_key_request().error());
  note_log_used();
  auto what = request.read != nullptr ? request.read->what
                                      : index_request{find_newest{{request.append->condition->key}, false}};
  // A read of many keys would never end if more of them expired with each attempt.
  const auto wall = request.read != nullptr ? request.arrival : env_->time->wall();
  index_->ask(
      {std::move(what),
       {leader_->undecided(), step.awaited_below, wall, retention_of_keys().cutoff(wall)},
       step.position,
       step.deadline,
       [me = leader_actor{self}, env = env_, id = step.id](result<index_answer> answer, offset position) {
         env->direct.send(me,
                          std::make_shared<index_answered>(index_answered{id, std::move(answer), position}));
       }});
}

void leader_state::answer(key_request_id request, const result<void>& confirmed) {
  if (confirmed) return take(keyed_->rules.confirmed(request.id));
  fail_key_request(request.id, leader_->cut_off() ? leader_is_cut_off(leader_->key()) : confirmed.error());
}

void leader_state::fail_key_request(protocol::request_id id, const error& why) {
  keyed_->rules.failed(id);
  const auto ended = keyed_->open.extract(id);
  if (!ended) return;
  const auto& request = ended.mapped();
  request.read != nullptr ? request.read->reply->answer(why) : request.append->reply->answer(why);
}

void leader_state::answered(index_answered done) {
  if (done.id == retention_question_) {
    retention_question_ = 0;
    const auto floor = done.answer ? std::get<offset>(*done.answer) : due_floor_;
    upkeep_due_ = std::exchange(due_floor_, floor) < floor || upkeep_due_;
  } else if (done.id == placement_question_) {
    placement_answered(done.answer);
  } else if (const auto searched = sweeps_.find(done.id); searched != sweeps_.end()) {
    note_finding(searched->second);
  } else if (keyed_ == nullptr || !keyed_->open.contains(done.id)) {
    return;
  } else if (!done.answer) {
    fail_key_request(done.id, as_lookup_error(done.answer.error()));
  } else {
    looked_up(done.id, std::move(*done.answer), done.position);
  }
  carry_out({});
}

void leader_state::looked_up(protocol::request_id id, index_answer answer, offset position) {
  if (const auto* oversized = std::get_if<oversized_record>(&answer))
    return fail_key_request(id, is_too_large(topic_name(), leader_->key().index, oversized->at));
  auto& request = keyed_->open.at(id);
  protocol::lookup_outcome outcome{position};
  const auto* newest = std::get_if<newest_records>(&answer);
  if (const auto* awaited = std::get_if<awaited_transaction>(&answer)) outcome.awaited = awaited->record;
  if (const auto* expired = std::get_if<awaited_expiry>(&answer)) outcome.expired = *expired;
  if (request.append != nullptr && newest != nullptr && newest->records.front())
    outcome.present = newest->records.front()->at;
  // The start is read after the lookup, which may have seen it move.
  if (tells_of_absence(answer)) outcome.relied_start = log_->log_start();
  request.answer = std::move(answer);
  take(keyed_->rules.looked_up(id, outcome));
}

// -- retention ---

offset leader_state::limit_by_due_times(offset wanted) {
  constexpr duration patience = std::chrono::seconds{30};
  if (!config_.index_due || config_.retention_ms < 0 || wanted <= due_floor_) return wanted;
  const auto now = env_->time->now();
  if (index_ != nullptr && (retention_question_ == 0 || now >= retention_asked_at_ + patience)) {
    retention_question_ = next_id_++;
    retention_asked_at_ = now;
    index_->ask(
        {find_retained{env_->time->wall() - config_.retention_ms, wanted},
         {},
         offset{0},
         now + patience,
         [me = leader_actor{self}, id = retention_question_](result<index_answer> answer, offset position) {
           caf::anon_send(me,
                          std::make_shared<index_answered>(index_answered{id, std::move(answer), position}));
         }});
  }
  return due_floor_;
}

} // namespace pessoa::actors
