#include "actors/group/group_coordinator_state.hpp"

#include "actors/type_ids.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/limits.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

constexpr size_t open_requests_max = 100'000;
constexpr size_t read_bytes = 1u << 20;
constexpr size_t batch_bytes = 1u << 20; // a single decision may need more
constexpr duration write_patience = std::chrono::seconds{30};
constexpr duration first_pause =
    std::chrono::milliseconds{200}; // after a failure; doubled with each that follows
constexpr uint32_t doublings_max = 6;

const error loading{ec::overloaded, "the coordinator of this group is reading what was committed"};

} // namespace

// -- topics ---

std::optional<protocol::group_topics::topic> routed_topics::find(const std::string& name) const {
  auto* found = routes_->find(name);
  if (found == nullptr) return std::nullopt;
  return topic{found->id, static_cast<int32_t>(found->partitions.size())};
}
std::string routed_topics::name_of(const topic_id& id) const {
  auto* found = routes_->find(id);
  return found == nullptr ? std::string{} : found->name;
}
std::vector<std::string> routed_topics::names() const {
  std::vector<std::string> out;
  for (auto& [name, id] : routes_->by_name)
    if (name != offsets_topic) out.push_back(name);
  return out;
}
std::set<std::string> routed_topics::racks_of(const partition_key& partition) const {
  auto* topic = routes_->find(partition.topic);
  return topic == nullptr ? std::set<std::string>{} : routes_->racks_of(*topic, partition.index);
}

void group_coordinator_state::start(group_coordinator_options options) {
  env_ = options.env;
  key_ = options.key;
  leader_ = std::move(options.leader);
  ids_.emplace(options.epoch);
  load();
}

// -- loading ---

void group_coordinator_state::load() {
  ++life_;
  serves_ = false;
  load_at_.reset();
  read_at_.reset();
  groups_.emplace(*ids_, env_->groups, topics_);
  // Behind all that this actor has sent to the leader: the end that is told includes it.
  auto reply = make_responder<partition_status>(
      [me = group_coordinator_actor{self}, life = life_](result<partition_status> status) {
        caf::anon_send(me, std::make_shared<group_log_found>(group_log_found{life, std::move(status)}));
      });
  self->send(leader_, std::make_shared<status_query>(status_query{std::move(reply)}));
}

void group_coordinator_state::load_again(const error& why) {
  if (failures_ == 0 && why.code != ec::not_leader)
    env_->log->warn("groups",
                    to_string(key_) + ": the groups of this partition are loaded again: " + to_string(why));
  ++life_; // what is on its way is of no interest any more
  serves_ = false;
  read_at_.reset();
  rewriting_.reset();
  groups_.emplace(*ids_, env_->groups, topics_);
  for (auto& [id, command] : std::exchange(open_, {}))
    command->reply->answer(loading);
  load_at_ = env_->time->now() + first_pause * (1 << std::min(failures_, doublings_max));
  ++failures_;
  schedule_tick();
}

void group_coordinator_state::log_found(const group_log_found& found) {
  if (found.life != life_) return;
  if (!found.status) return load_again(found.status.error());
  next_ = log_start_ = found.status->log_start;
  end_ = log_end_ = found.status->log_end;
  read_on();
}

// Consumers are served once the high watermark has reached the beginning of the epoch, and up to it: so what is read is
// committed, and the end is reached when all before it is.
void group_coordinator_state::read_on() {
  constexpr duration wait = std::chrono::seconds{10};
  auto command = std::make_shared<fetch_command>();
  command->from = next_;
  command->bytes_max = read_bytes;
  command->deadline = env_->time->now() + (next_ < end_ ? wait : duration{0}); // an empty log has an end, too
  command->reply =
      make_responder<fetched>([me = group_coordinator_actor{self}, life = life_](result<fetched> read) {
        caf::anon_send(me, std::make_shared<group_log_read>(group_log_read{life, std::move(read)}));
      });
  self->send(leader_, std::move(command));
}

void group_coordinator_state::log_read(const group_log_read& read) {
  if (read.life != life_) return;
  if (!read.records) return load_again(read.records.error());
  if (auto replayed = replay(read.records->batches); !replayed) return load_again(replayed.error());
  next_ = std::max(next_, read.records->next);
  if (next_ < end_) {
    if (!read.records->batches.empty()) return read_on();
    read_at_ = env_->time->now() + first_pause; // the others have not confirmed it yet
    return schedule_tick();
  }
  serves_ = true;
  failures_ = 0;
  groups_->begin(env_->time->now());
  schedule_tick();
}

result<void> group_coordinator_state::replay(const bytes& batches) {
  for (auto rest = batches.view(); !rest.empty();) {
    PESSOA_TRY(auto header, parse_batch_header(rest));
    PESSOA_TRY(auto reader, batch_reader::open(rest.subspan(0, header.size())));
    rest = rest.subspan(header.size());
    for (;;) {
      PESSOA_TRY(auto entry, reader.next());
      if (!entry) break;
      if (entry->at < next_) continue;
      PESSOA_TRY(auto record,
                 decode_group_record(entry->record.key.value_or(byte_view{}), entry->record.value));
      groups_->replay(record);
    }
  }
  return {};
}

// -- serving ---

void group_coordinator_state::handle(const ptr<group_command>& command) {
  if (!serves_) return command->reply->answer(loading);
  if (open_.size() >= open_requests_max)
    return command->reply->answer(error{ec::overloaded, "too many requests wait for this coordinator"});
  command->id = next_id_++;
  open_.emplace(command->id, command);
  topics_.look(*env_->routes);
  groups_->handle(command->id, command->what, command->connection, env_->time->now(), env_->time->wall());
  carry_out();
}

void group_coordinator_state::abandon(const group_command& command) {
  if (auto* last = std::get_if<protocol::consumer_group_heartbeat>(&command.what)) {
    open_.erase(command.id);
    if (serves_)
      groups_->lose_connection(last->group, last->who.member, command.connection, env_->time->now());
    return schedule_tick();
  }
  if (open_.erase(command.id) == 0) return;
  auto* join = std::get_if<protocol::join_group>(&command.what);
  auto* sync = std::get_if<protocol::sync_group>(&command.what);
  if (join == nullptr && sync == nullptr) return; // parked for the log alone
  groups_->abandon(command.id, join != nullptr ? join->group : sync->group, env_->time->now(),
                   env_->time->wall());
  carry_out();
}

void group_coordinator_state::carry_out() {
  for (auto& [id, answer] : groups_->decisions().take_answers()) {
    auto found = open_.find(id);
    if (found == open_.end()) continue; // abandoned
    auto command = std::move(found->second);
    open_.erase(found);
    command->reply->answer(std::move(answer));
  }
  if (auto records = groups_->decisions().next_batch(batch_bytes); !records.empty())
    write(std::move(records));
  schedule_tick();
}

void group_coordinator_state::write(std::vector<encoded_group_record> records) {
  batch_builder builder;
  auto now = env_->time->wall();
  for (auto& record : records) {
    record_view view;
    view.time = now;
    view.key = record.key;
    if (record.value) view.value = *record.value;
    builder.add(view);
  }
  auto made = builder.finish();
  batch_limits limits;
  limits.batch_bytes_max = message_bytes_max;
  auto facts = validate_batch(made, limits);
  if (!facts) return load_again(facts.error());
  auto command = std::make_shared<produce_command>();
  command->facts = *facts;
  command->batch = std::shared_ptr<uint8_t[]>(new uint8_t[made.size()]);
  std::copy(made.begin(), made.end(), command->batch.get());
  command->deadline = env_->time->now() + write_patience;
  command->reply = make_responder<protocol::produced>([me = group_coordinator_actor{self}, life = life_,
                                                       count = facts->header.record_count](
                                                          result<protocol::produced> outcome) {
    auto end = outcome ? outcome->base + count : no_offset;
    caf::anon_send(me, std::make_shared<group_log_written>(group_log_written{life, std::move(outcome), end}));
  });
  self->send(leader_, std::move(command));
}

void group_coordinator_state::log_written(const group_log_written& written) {
  if (written.life != life_) return;
  // Refused or in doubt: memory is ahead of the log, or may be.
  if (!written.outcome) return load_again(written.outcome.error());
  groups_->decisions().committed();
  log_end_ = written.end;
  if (rewriting_ && !rewriting_->begin) rewriting_->begin = written.outcome->base;
  shorten_log();
  carry_out();
}

// Requires: no batch is on its way.
void group_coordinator_state::shorten_log() {
  constexpr size_t part = 1000; // records that others may have to wait for
  if (!rewriting_) return;
  auto& decisions = groups_->decisions();
  if (!rewriting_->decided) {
    if (!groups_->write_again(rewriting_->last, part)) rewriting_->decided = decisions.decided();
    return;
  }
  if (decisions.committed_so_far() < *rewriting_->decided) return;
  log_start_ = *rewriting_->begin;
  rewriting_.reset();
  auto reply = make_responder<offset>([env = env_, key = key_](const result<offset>& done) {
    if (!done && done.error().code != ec::not_leader)
      env->log->warn("groups", to_string(key) + " cannot be shortened: " + to_string(done.error()));
  });
  self->send(leader_,
             std::make_shared<delete_records_command>(delete_records_command{log_start_, std::move(reply)}));
}

// -- time and end ---

void group_coordinator_state::upkeep() {
  if (!serves_) return;
  auto routes = env_->routes->load();
  // This node may hear of a new topic later than the one that wrote here before: only what is missing for long is gone.
  std::set<topic_id> missing;
  auto is_gone = [&](const partition_key& key) {
    if (routes->find(key.topic) != nullptr) return false;
    missing.insert(key.topic);
    return missing_.contains(key.topic);
  };
  groups_->clean_up(is_gone, env_->time->now(), env_->time->wall());
  missing_ = std::move(missing);
  // Four old records for one that counts: then writing costs little beside what led here.
  auto kept = static_cast<int64_t>(groups_->record_count());
  if (!rewriting_ && log_end_ - log_start_ > std::max(env_->group_log_records, 5 * kept)) {
    rewriting_.emplace();
    groups_->decisions().decide({group_barrier{}}); // log_written() goes on
  }
  carry_out();
}

void group_coordinator_state::tick() {
  if (!ticks_.empty()) ticks_.erase(ticks_.begin());
  auto now = env_->time->now();
  if (load_at_ && *load_at_ <= now) return load();
  if (read_at_ && *read_at_ <= now) {
    read_at_.reset();
    return read_on();
  }
  if (serves_) {
    topics_.look(*env_->routes);
    groups_->tick(now, env_->time->wall());
    carry_out();
  }
  schedule_tick();
}

void group_coordinator_state::schedule_tick() {
  auto due = load_at_ ? load_at_ : read_at_ ? read_at_ : serves_ ? groups_->next_deadline() : std::nullopt;
  if (!due || (!ticks_.empty() && *ticks_.begin() <= *due)) return;
  ticks_.insert(*due);
  auto now = env_->time->now();
  self->delayed_send(self, *due > now ? *due - now : duration{0}, tick_atom::value);
}

void group_coordinator_state::retire() {
  open_.clear(); // each hears that this is not its coordinator
  self->quit();
}

} // namespace pessoa::actors
