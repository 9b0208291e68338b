#include "simulations/run/clients.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "client/rpc/admin_calls.hpp"
#include "schema/base/crc32c.hpp"
#include "simulations/check/group_checks.hpp"
#include "simulations/check/table_checks.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace pessoa::sim {

namespace {

// So that compaction finds work within seconds.
constexpr std::pair<const char*, const char*> compacted_soon[] = {{"cleanup.policy", "compact"},
                                                                  {"segment.bytes", "16384"},
                                                                  {"segment.ms", "1000"},
                                                                  {"min.cleanable.dirty.ratio", "0.1"},
                                                                  {"delete.retention.ms", "3000"}};
constexpr std::pair<const char*, awaited_reader> slowly_read[] = {{"k.group", awaited_reader::group},
                                                                  {"k.queue", awaited_reader::queue}};
constexpr std::pair<const char*, const char*> trimmed_soon[] = {
    {"segment.bytes", "16384"}, {"segment.ms", "1000"}, {"retention.bytes", "4096"}};

} // namespace

clients::clients(world& of, history& past, const scenario& what, knobs& drawn)
    : world_(of), history_(past), what_(what), knobs_(drawn) {
  for (int32_t i = 1; i <= what_.topics; ++i)
    topics_.push_back("t" + std::to_string(i));
  for (int32_t i = 1; i <= what_.churning_topics && what_.administrators > 0; ++i)
    churning_.push_back("c" + std::to_string(i));
  to_create_ = topics_;
  for (int32_t i = 1; i <= what_.compacted_topics; ++i) {
    compacted_topic_options options;
    options.topic = to_create_.emplace_back("k" + std::to_string(i));
    compacted_.push_back(std::make_unique<compacted_topic>(world_, history_, options));
  }
  for (const auto& [name, awaits] : slowly_read)
    if (what_.slow_readers > 0)
      compacted_.push_back(std::make_unique<compacted_topic>(
          world_, history_,
          compacted_topic_options{
              .topic = to_create_.emplace_back(name), .awaits = awaits, .partitions = what_.partitions}));
  auto worker_settings = [this](const std::string& name) { return settings_of(name); };
  if (what_.connect_workers > 0) {
    connectors_.emplace(world_, worker_settings, what_.connect_workers, what_.partitions);
    to_create_.push_back(connect_application::topic());
  }
  if (what_.view_workers > 0) views_.emplace(world_, worker_settings, what_.view_workers, what_.partitions);
  if (what_.stream_workers > 0) {
    streams_.emplace(world_, worker_settings, what_.stream_workers, what_.partitions);
    std::ranges::copy(stream_application::topics(), std::back_inserter(to_create_));
  }
  if (what_.table_workers > 0) {
    tables_.emplace(world_, worker_settings, what_.table_workers, what_.partitions, what_.seconds * second);
    std::ranges::copy(table_application::topics(), std::back_inserter(to_create_));
  }
  if (what_.queue_workers > 0) to_create_.insert(to_create_.end(), {job_topic, letter_topic});
  if (what_.key_clients > 0) {
    accounts_.emplace(world_);
    to_create_.emplace_back(key_clients::topic);
  }
  if (what_.lease_clients > 0) {
    leases_.emplace(world_);
    to_create_.emplace_back(lease_clients::topic);
  }
  if (what_.timed_workers > 0) to_create_.emplace_back(timed_jobs::topic);
  if (what_.erasers > 0)
    to_create_.insert(to_create_.end(), {erasure_client::bounded_topic, erasure_client::requested_topic});
  if (!what_.has_transactions()) return;
  to_create_.insert(to_create_.end(), {kept_topic, compacted_transactions_topic, trimmed_topic});
  if (what_.backups > 0) to_create_.emplace_back(trimmed_log::topic);
  auto add_process = [this](const std::string& name,
                            std::map<std::string, std::string> settings) -> client_process& {
    return add(name, std::move(settings));
  };
  transactions_.emplace(world_, history_,
                        transaction_clients_options{what_.transactors, what_.kafka_old_transactors,
                                                    what_.kafka_transactors, what_.partitions, add_process,
                                                    what_.uncommitted_readers > 0});
}

// Every node, and not always the same one first.
std::string clients::bootstrap_of(const std::string& name) const {
  auto nodes = world_.nodes().size();
  auto first = crc32c(as_bytes(name)) % nodes;
  std::string out;
  for (size_t i = 0; i < nodes; ++i) {
    auto& place = *std::next(world_.nodes().begin(), static_cast<ptrdiff_t>((first + i) % nodes));
    out += (out.empty() ? "" : ",") + place.on().address() + ":18880";
  }
  return out;
}

// A client that starts while a stranger has a node's address would take that cluster for its own.
std::map<std::string, std::string> clients::settings_of(const std::string& name) const {
  auto out = knobs_.of_client(name, bootstrap_of(name));
  if (!cluster_id_.empty()) out["cluster.id"] = cluster_id_;
  return out;
}

// `more` stands above what is drawn.
client_process& clients::add(const std::string& name, std::map<std::string, std::string> more) {
  more.merge(settings_of(name));
  auto& on = world_.add_machine("10.0.1." + std::to_string(++ever_));
  processes_.push_back(std::make_unique<client_process>(world_, on, name, more));
  return *processes_.back();
}

// -- peace ---

void clients::create_topics() {
  add("admin").connect([this] { create_topic(0); });
}

void clients::create_topic(size_t index) {
  if (index == to_create_.size()) return static_cast<void>(created_ = true);
  client::new_topic topic;
  topic.name = to_create_[index];
  topic.committed_only = what_.uncommitted_readers > 0;
  const bool compacts = topic.name.starts_with('k') || topic.name == compacted_transactions_topic;
  topic.partitions = topic.name == letter_topic ? 1 : what_.partitions;
  topic.config = knobs_.of_topic(topic.name, false);
  if (compacts)
    for (auto [key, value] : compacted_soon)
      topic.config[key] = value;
  if (topic.name == trimmed_topic)
    for (auto [key, value] : trimmed_soon)
      topic.config[key] = value;
  const bool is_slowly_read = topic.name.starts_with("k.");
  if (is_slowly_read) topic.config.erase("delete.retention.ms");
  // A producer whose clock has jumped must still be able to commit.
  if (is_slowly_read || topic.name == kept_topic || topic.name == compacted_transactions_topic
      || topic.name == trimmed_topic)
    for (const auto* key : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"})
      topic.config[key] = std::to_string(INT64_MAX);
  if (topic.name == trimmed_log::topic) topic.config["retention.ms"] = "-1";
  queue_clients::adjust_topic(topic.name, topic.config);
  if (topic.name == key_clients::topic) accounts_->adjust_topic(topic.config);
  if (topic.name == lease_clients::topic) leases_->adjust_topic(topic.config);
  if (topic.name == timed_jobs::topic) timed_jobs::adjust_topic(topic.config);
  if (auto own = streams_ ? stream_application::topic_settings(topic.name) : std::nullopt)
    topic.config = *own;
  if (auto own = tables_ ? table_application::topic_settings(topic.name) : std::nullopt) topic.config = *own;
  if (auto own = erasure_client::topic_settings(topic.name)) topic.config = *own;
  if (connectors_ && topic.name == connect_application::topic())
    topic.config = connect_application::topic_settings();
  auto& in = *processes_.front();
  in.run(client::create_topic(*in.core(), topic)
             .then([this, &in, index](client::result<client::topic_info> made) {
               if (made.ok() || made.error().code == ec::topic_exists) return create_topic(index + 1);
               in.after(100 * millisecond, [this, index] { create_topic(index); });
             }));
}

// -- work ---

void clients::write_compacted() {
  for (auto& one : compacted_) {
    auto& in = add("writer of k" + std::to_string(&one - compacted_.data() + 1));
    in.connect([topic = one.get(), &in] { topic->start(in); });
  }
}

void clients::add_writer(const std::string& name, const std::vector<std::string>& topics, bool idempotent,
                         std::map<std::string, std::string> settings) {
  if (!idempotent) settings["enable.idempotence"] = "false";
  auto& in = add(name, std::move(settings));
  writer_options options;
  options.topics = topics;
  options.idempotent = idempotent;
  writers_.push_back(std::make_unique<writer>(in, history_, name, options));
  in.connect([w = writers_.back().get()] { w->start(); });
}

void clients::add_busy_writer(const std::string& topic, std::function<bool()> pauses) {
  const auto name = "busy-" + topic;
  auto& in = add(name);
  const writer_options options{.topics = {topic},
                               .pause_mean = 30 * millisecond,
                               .burst_max = 1,
                               .is_steady = true,
                               .pauses = std::move(pauses),
                               .id_per_mille = 0,
                               .renew_per_mille = 0};
  writers_.push_back(std::make_unique<writer>(in, history_, name, options));
  in.connect([w = writers_.back().get()] { w->start(); });
}

// With the default `balance-wait`, a swing takes a minute.
void clients::skew_traffic() {
  const auto& node = world_.nodes().front();
  if (what_.hot_topics + what_.swinging_topics == 0 || !node.ready()) return;
  const auto routes = node.environment()->routes->load();
  std::map<node_id, std::vector<std::string>> by_leader;
  for (const auto& name : topics_)
    if (const auto* topic = routes->find(name)) by_leader[topic->partitions.front().leader].push_back(name);
  const auto swing = node.settings().balance_wait.count() / 5;
  int64_t turn = 0;
  for (auto& [leader, names] : by_leader) {
    const auto count = what_.swinging_topics > 0 && turn < 2 ? what_.swinging_topics
                       : turn == 0                           ? what_.hot_topics
                                                             : 0;
    const auto pauses = [this, swing, turn] {
      return what_.swinging_topics > 0 && world_.now() / swing % 2 != turn;
    };
    names.resize(std::min(names.size(), static_cast<size_t>(count)));
    for (const auto& name : names)
      add_busy_writer(name, pauses);
    ++turn;
  }
}

void clients::add_reader(const std::string& name, const std::vector<std::string>& topics,
                         uint32_t begin_per_mille) {
  auto& in = add(name);
  reader_options options;
  options.topics = topics;
  options.begin_per_mille = begin_per_mille;
  readers_.push_back(std::make_unique<reader>(in, history_, options));
  in.connect([r = readers_.back().get()] { r->start(); });
}

void clients::add_time_searcher(const std::string& name) {
  auto& in = add(name);
  searchers_.push_back(std::make_unique<time_searcher>(in, history_, topics_));
  in.connect([searcher = searchers_.back().get()] { searcher->start(); });
}

void clients::add_administrator() {
  administrator_options options;
  options.kept = topics_;
  options.churning = churning_;
  options.partitions = what_.partitions;
  options.resizes = what_.resizers > 0;
  options.removes = what_.removers > 0;
  options.has_bucket = what_.has_bucket();
  // As in Kafka, the successor of a static group leader does not assign partitions that its predecessor has missed.
  options.adds_partitions = what_.group_static_members == 0;
  if (transactions_) options.trimmed = {trimmed_topic};
  // A new replica of an empty log has no batch from which to learn its producers.
  if (what_.operators > 0 || what_.expect.recovery_within)
    options.empties_until = world_.now() + what_.calm_begins();
  // The group's checkers need to know which records were removed.
  if (what_.has_group()) options.fixed_settings.emplace_back("retention.");
  if (what_.loses_copies() || what_.leaving > 0) options.fixed_settings.emplace_back("min.insync.replicas");
  options.come_by_writing = std::any_of(world_.nodes().begin(), world_.nodes().end(),
                                        [](auto& node) { return node.settings().auto_create; });
  auto& in = add("administrator");
  administrator_ = std::make_unique<administrator>(in, history_, std::move(options));
  in.connect([a = administrator_.get()] { a->start(); });
}

void clients::add_group() {
  group_churn_options options;
  options.topics = topics_;
  options.members = what_.group_members;
  options.kafka_members = what_.group_kafka_members;
  options.newer_members = what_.group_newer_members;
  options.static_members = what_.group_static_members;
  options.stale_committers = what_.group_stale_committers;
  options.watchers = what_.group_watchers;
  if (!what_.has_group()) return;
  auto settings = [this](const std::string& name) { return settings_of(name); };
  group_ = std::make_unique<group_churn>(world_, history_, settings, std::move(options));
  check_groups(world_);
  check_tables(world_);
  group_->start();
}

void clients::work() {
  if (std::ranges::count(what_.faults, "stranger", &fault_choice::kind) > 0)
    cluster_id_ = to_string(world_.nodes().front().environment()->routes->load()->cluster);
  for (int32_t i = 1; i <= what_.writers; ++i)
    add_writer("writer" + std::to_string(i), topics_, true);
  for (int32_t i = 1; i <= what_.plain_writers; ++i)
    add_writer("plain" + std::to_string(i), topics_, false);
  skew_traffic();
  // Of its own: what waits for a topic that is not there holds the memory of what could be sent.
  if (!churning_.empty())
    add_writer("churner", churning_, true, {{"max.block.ms", "5000"}, {"delivery.timeout.ms", "10000"}});
  for (int32_t i = 1; i <= what_.readers; ++i)
    add_reader("reader" + std::to_string(i), topics_);
  if (!churning_.empty()) add_reader("churn reader", churning_, 50);
  for (int32_t i = 1; i <= what_.time_searchers; ++i)
    add_time_searcher("time searcher" + std::to_string(i));
  write_compacted();
  if (what_.administrators > 0) add_administrator();
  if (what_.column_publishers > 0 && !topics_.empty()) {
    auto& in = add("column publishers");
    publishers_ = std::make_unique<column_publishers>(in, topics_.front());
    in.connect([this] { publishers_->start(); });
  }
  if (what_.erasers > 0) {
    auto& in = add("eraser", {{"compression.type", "none"}, {"acks", "all"}, {"enable.idempotence", "true"}});
    eraser_.emplace(in);
    in.connect([this] { eraser_->start(); });
  }
  if (what_.claimants > 0)
    rivals_.emplace(
        world_, [this](const std::string& name) { return settings_of(name); }, what_.partitions);
  foreign_ = std::make_unique<foreign_clients>(world_, history_, topics_, "10.0.2.");
  foreign_->add_writers(what_.kafka_writers);
  foreign_->add_short_writers(what_.kafka_short_writers);
  foreign_->add_readers(what_.kafka_readers, !what_.wants_faults());
  foreign_->add_hostile(what_.hostile);
  add_group();
  if (transactions_) transactions_->start();
  if (what_.backups > 0) {
    auto& in = add("backup");
    backups_.emplace(in, history_, transactions_->transactions());
    in.connect([this] { backups_->start(); });
  }
  if (what_.mirrors > 0) {
    auto& in = add("mirror");
    mirrors_.emplace(in, history_, what_.topic);
    in.connect([this] { mirrors_->start(); });
  }
  if (streams_) streams_->start();
  if (tables_) tables_->start();
  if (connectors_) connectors_->start();
  if (views_) views_->start();
  const auto add_key_client = [this](const std::string& name, auto settings) -> client_process& {
    return add(name, std::move(settings));
  };
  if (accounts_) accounts_->start(what_.key_clients, add_key_client);
  if (leases_) leases_->start(what_.lease_clients, add_key_client);
  if (what_.timed_workers > 0)
    timers_.emplace(world_, add("timer writer", {{"acks", "all"}, {"enable.idempotence", "true"}}),
                    [this](const std::string& name) { return settings_of(name); });
  if (what_.queue_workers > 0)
    queue_.emplace(world_, history_, add("queue writer"),
                   queue_clients_options{what_.queue_workers, what_.partitions,
                                         what_.topic.contains("flush.messages"), what_.writers == 0,
                                         transactions_ ? &transactions_->transactions() : nullptr,
                                         [this](const std::string& name) { return settings_of(name); }});
}

void clients::change_names() {
  if (administrator_) administrator_->change_names();
}

void clients::calm() {
  calm_since_ = world_.now();
  if (queue_) queue_->calm();
  if (eraser_) eraser_->calm();
  // A slow reader that rewinds would never reach the new records.
  for (auto& one : readers_)
    if (what_.expect.recovery_within) one->stop_rewinding();
  for (const auto& at : history_.places())
    ends_at_calm_[at] = history_.known_end(at);
}

std::optional<std::string> clients::stalled() const {
  const auto& served = history_.served();
  for (const auto& [name, sent_at] : served)
    if (sent_at < calm_since_) return name + " has stored no record";
  const auto writers = what_.writers + what_.plain_writers + what_.kafka_writers + what_.kafka_short_writers;
  if (std::cmp_less(served.size(), writers)) return "a writer has never sent a record";
  auto is_newer = [this](const auto& next) {
    const auto end = ends_at_calm_.find(next.first);
    return end == ends_at_calm_.end() || next.second > end->second;
  };
  // After a jump of a clock, every record may be refused for its timestamp. A reader ignores partitions that were added after it began.
  const auto has_news = [&](const reader& of) {
    return std::ranges::any_of(history_.places(), [&](const place& at) {
      return !history_.is_loose(at.topic) && (at.partition < what_.partitions || of.is_assigned(at))
             && is_newer(std::pair{at, history_.acknowledged_end(at)});
    });
  };
  // The reader of the topics that come and go is behind these in the list.
  for (size_t i = 0; std::cmp_less(i, what_.readers); ++i)
    if (std::ranges::none_of(readers_[i]->next(), is_newer) && has_news(*readers_[i]))
      return "reader" + std::to_string(i + 1) + " has read no new record";
  return std::nullopt;
}

std::set<std::string> clients::features() const {
  auto out = transactions_ ? transactions_->kinds_that_committed() : std::set<std::string>{};
  for (const auto& [name, sent_at] : history_.served())
    if (name.starts_with("kafka") && sent_at > 0) out.insert("kafka_writers");
  if (backups_ && backups_->has_completed()) out.insert("backups");
  if (mirrors_ && mirrors_->has_completed()) out.insert("mirrors");
  if (group_ && group_->has_committed()) out.insert("groups");
  if (streams_ && streams_->committed_records() > 0) out.insert("streams");
  if (tables_ && tables_->committed_records() > 0) out.insert("tables");
  if (connectors_ && connectors_->committed_records() > 0) out.insert("connectors");
  if (queue_ && queue_->has_accepted()) out.insert("queues");
  if (accounts_ && accounts_->acknowledged() > 0) out.insert("conditional_appends");
  if (timers_ && timers_->accepted() > 0) out.insert("due_times");
  if (administrator_ && administrator_->has_removed()) out.insert("delete_records");
  return out;
}

void clients::stop() {
  if (rivals_) own_records_ += rivals_->acknowledged();
  rivals_.reset();
  for (auto& writer : writers_)
    writer->stop();
  if (administrator_) administrator_->stop();
  foreign_->stop();
  for (auto& one : compacted_)
    one->stop();
  if (group_) group_->settle();
  if (transactions_) transactions_->stop();
  if (backups_) backups_->stop();
  if (mirrors_) mirrors_->stop();
  if (streams_) streams_->stop();
  if (tables_) tables_->stop();
  if (connectors_) connectors_->stop();
  if (views_) views_->stop();
  if (queue_) queue_->stop();
  if (accounts_) accounts_->stop();
  if (leases_) leases_->stop();
  if (timers_) timers_->stop();
  if (eraser_) eraser_->stop();
}

std::optional<std::string> clients::open() const {
  if (auto producer = transactions_ ? transactions_->open() : std::nullopt) return producer;
  if (backups_ && !backups_->finished()) return "no backup has completed since the faults";
  if (auto mirror = mirrors_ ? mirrors_->open() : std::nullopt) return mirror;
  if (auto application = streams_ ? streams_->open() : std::nullopt) return application;
  if (auto query = tables_ ? tables_->open() : std::nullopt) return query;
  if (auto moving = connectors_ ? connectors_->open() : std::nullopt) return moving;
  if (auto lagging = views_ ? views_->open() : std::nullopt) return lagging;
  if (auto undrained = queue_ ? queue_->open() : std::nullopt) return undrained;
  if (auto unread = accounts_ ? accounts_->open() : std::nullopt) return unread;
  if (auto unanswered = leases_ ? leases_->open() : std::nullopt) return unanswered;
  if (auto waiting = timers_ ? timers_->open() : std::nullopt) return waiting;
  if (auto unsearched = eraser_ ? eraser_->open() : std::nullopt) return unsearched;
  for (const auto& one : compacted_)
    if (auto job = one->open_job()) return job;
  size_t records = foreign_->open();
  for (auto& writer : writers_)
    records += writer->open();
  for (auto& one : compacted_)
    records += one->open();
  bool administers = administrator_ && administrator_->open() > 0;
  if (records == 0 && !administers) return group_ ? group_->open() : std::nullopt;
  return std::to_string(records) + " records still wait for their answer"
         + (administers ? ", and an administrator" : "");
}

void clients::end() {
  rivals_.reset();
  if (group_) group_->end();
  if (streams_) streams_->end();
  if (tables_) tables_->end();
  if (connectors_) connectors_->end();
  if (views_) views_->end();
  for (auto& one : compacted_)
    one->end();
  if (eraser_) eraser_->end();
  foreign_.reset();
  for (auto& process : processes_)
    process->end();
  if (eraser_) own_records_ += eraser_->acknowledged();
  eraser_.reset();
  backups_.reset();
  mirrors_.reset();
  if (queue_) own_records_ += queue_->acknowledged_records();
  for (const auto& one : compacted_)
    own_records_ += one->awaited_records();
  if (timers_) own_records_ += timers_->accepted();
  if (accounts_) own_records_ += accounts_->acknowledged();
  if (leases_) own_records_ += leases_->acknowledged();
  queue_.reset();
  timers_.reset();
  if (accounts_) accounts_->end();
  if (leases_) leases_->end();
  if (transactions_) transactions_->end();
  searchers_.clear();
  readers_.clear();
  writers_.clear();
  processes_.clear();
}

// -- the last look ---

void clients::begin_last_look() {
  auto& in = add("last reader");
  reader_options options;
  options.topics = topics_;
  readers_.push_back(std::make_unique<reader>(in, history_, options));
  auto names_are_right = [this, &in] {
    if (!administrator_) return static_cast<void>(looked_ = true);
    administrator_->look(in, [this] { looked_ = true; });
  };
  auto transactions_hold = [this, &in, names_are_right] {
    transactions_ ? transactions_->look(in, names_are_right) : names_are_right();
  };
  auto values_are_there = [this, &in, transactions_hold] { look_at_compacted(in, 0, transactions_hold); };
  auto all_read = [this, &in, values_are_there] {
    group_ ? group_->look(in, values_are_there) : values_are_there();
  };
  in.connect([r = readers_.back().get(), all_read] { r->read_everything(all_read); });
  foreign_ = std::make_unique<foreign_clients>(world_, history_, topics_, "10.0.3.");
  foreign_->add_readers(what_.kafka_readers);
  foreign_->catch_up();
}

void clients::look_at_compacted(client_process& in, size_t index, std::function<void()> done) {
  if (index == compacted_.size()) return done();
  compacted_[index]->look(in, [this, &in, index, done] { look_at_compacted(in, index + 1, done); });
}

std::optional<std::string> clients::unread() const {
  if (!looked_) return "the last reader waits";
  return foreign_->behind();
}

} // namespace pessoa::sim
