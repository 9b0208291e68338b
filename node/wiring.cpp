#include "node/wiring.hpp"

#include "actors/archive/bucket.hpp"
#include "actors/archive/node_bucket.hpp"
#include "actors/broker/broker.hpp"
#include "actors/compaction/erasure_watch.hpp"
#include "actors/compaction/floor_survey.hpp"
#include "actors/controller/controller.hpp"
#include "actors/controller/metadata_repair.hpp"
#include "actors/events.hpp"
#include "actors/gateway/gateway.hpp"
#include "actors/queue/node_queues.hpp"
#include "actors/supervisor/supervisor.hpp"
#include "actors/type_ids.hpp"
#include "node/front.hpp"
#include "node/http/http_server.hpp"
#include "node/member_registry.hpp"
#include "node/metrics/bucket_metrics.hpp"
#include "node/metrics/group_lag.hpp"
#include "node/metrics/mirror_metrics.hpp"
#include "node/metrics/queue_metrics.hpp"
#include "node/metrics/topic_metrics.hpp"
#include "node/node_view.hpp"
#include "node/outbox.hpp"
#include "node/peer/dispatch.hpp"
#include "node/peer/join_cluster.hpp"
#include "node/peer/peer_metrics.hpp"
#include "node/peer/site_limits.hpp"
#include "node/rpc/remote_nodes.hpp"
#include "node/rpc/rpc_listener.hpp"
#include "persistence/index/index_store.hpp"
#include "persistence/lost_journal.hpp"
#include "protocol/metadata/node_rules.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/shell_word.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::node {

namespace {

constexpr size_t messages_per_turn = 300; // CAF's default is unlimited: a busy actor would keep its worker

persistence::log_settings log_settings_of(const node_settings& settings) {
  persistence::log_settings out;
  out.index_interval_bytes = static_cast<int64_t>(settings.index_interval_bytes);
  out.producer_snapshot_bytes = settings.producer_snapshot_bytes;
  out.producer_snapshot_pause_ms = 5000;
  out.producers_max = settings.producers_max;
  out.producer_expiry_ms = settings.producer_expiry / std::chrono::milliseconds{1};
  return out;
}

bool names_a_node(const actors::metadata_log& log) {
  return !log.state.image.nodes().empty()
         || std::any_of(log.records.begin(), log.records.end(),
                        [](auto& record) { return std::holds_alternative<node_registered>(record); });
}

// Committed or not: a node is removed only when it has neither replicas nor a vote.
bool removes(const actors::metadata_log& log, node_id node) {
  return protocol::contains(log.state.image.removed_nodes(), node)
         || std::ranges::count(log.records, metadata_record{node_removed{node}}) > 0;
}

} // namespace

running_node::running_node(const node_settings& settings, node_seams seams)
    : settings_(settings), seams_(std::move(seams)), size_(size_of(settings_, seams_.machine)) {}

running_node::~running_node() {
  env_.direct.close();
  env_.follower_reads.close();
  if (env_.bucket) env_.bucket->close();
  if (seams_.security) seams_.security->stop();
  // Listeners, actors, pending answers, loops: in this order.
  http_.reset();
  metric_handles_.clear();
  kafka_.clear();
  rpc_.clear();
  services_ = {};
  routes_.clear();
  // The links hold handles of actors, which must not outlive their system.
  env_.ask_controller = nullptr;
  env_.disk_refused = [] {};
  joining_.reset();
  env_.peers = nullptr; // the calls of queues that are dropped with their actors would answer through it
  peers_.reset();
  if (journal_writer_) journal_writer_->close();
  peer_loop_.reset();
  data_loops_.clear();
  journal_loop_.reset();
  // Actors that were not stopped do not end by themselves: do not wait for them.
  if (system_ && !stopped_) system_->await_actors_before_shutdown(false);
  system_.reset();
  index_pool_.reset();
  read_pool_.reset();
  commits_.reset();
  commit_pool_.reset();
  loops_.clear();
  http_loop_.reset();
}

result<std::unique_ptr<running_node>> running_node::start(const node_settings& settings, node_seams seams,
                                                          std::function<void(result<void>)> on_ready) {
  std::unique_ptr<running_node> node{new running_node{settings, std::move(seams)}};
  PESSOA_CHECK(node->open());
  if (node->directory_->is_fresh())
    node->join(std::move(on_ready));
  else
    node->register_self(std::move(on_ready));
  return node;
}

result<void> running_node::open() {
  began_ = seams_.time->now();
  read_before_ = bytes_read_so_far();
  PESSOA_CHECK(open_bucket());
  PESSOA_CHECK(lock_directory());
  PESSOA_CHECK(bind());
  while (process_ == 0)
    process_ = seams_.random->next();
  read_pool_ = seams_.make_pool(size_.read_threads, "pessoa-read");
  commit_pool_ = seams_.make_pool(size_.commit_threads, "pessoa-commit");
  index_pool_ = seams_.make_pool(size_.read_threads / 2 + 1, "pessoa-index");
  make_actor_system();
  if (directory_->is_fresh()) return {}; // join() goes on
  PESSOA_CHECK(open_stores());
  return start_actors();
}

result<void> running_node::open_bucket() {
  if (settings_.bucket.empty()) return {};
  if (!seams_.make_store)
    return error{ec::invalid_argument, "bucket: this simulated cluster has no object store"};
  PESSOA_TRY(auto store, seams_.make_store(settings_));
  env_.bucket = std::make_shared<actors::node_bucket>(
      std::move(store), *seams_.time,
      actors::bucket_settings{settings_.bucket_interval, settings_.bucket_memory_bytes}, [this] {
        const auto routes = routes_.load();
        return routes->bucket.rehearsal ? routes->archive : archive_id{};
      });
  return {};
}

// -- the data directory ---

// The identity of this node: from an earlier start, or made for a new cluster.
result<void> running_node::lock_directory() {
  using persistence::data_directory;
  using persistence::directory_kind;
  PESSOA_TRY(auto kind, data_directory::inspect(*seams_.disk, settings_.data));
  if (kind != directory_kind::known && !settings_.begin_new && settings_.join.empty())
    return error{ec::invalid_argument,
                 "the data directory " + settings_.data + " is empty: create a cluster with "
                     + cited("pessoa start --data " + shell_word(settings_.data) + " --new")
                     + ", or join one with "
                     + cited("pessoa start --data " + shell_word(settings_.data) + " --join HOST:PORT")};

  persistence::data_directory_options options;
  options.reserve_bytes = settings_.disk_reserve_bytes;
  options.boot = seams_.boot;
  PESSOA_TRY(directory_, data_directory::open(*seams_.disk, settings_.data, options));
  PESSOA_CHECK(prepare_to_rejoin());
  PESSOA_CHECK(read_security_mode());
  if (directory_->is_fresh() && settings_.join.empty() && listen_first() == duration{0})
    PESSOA_CHECK(
        directory_->initialise(persistence::directory_identity::draw(cluster_id{draw_uuid(*seams_.random)},
                                                                     node_id{1}, *seams_.random),
                               seams_.security != nullptr));
  return {};
}

result<void> running_node::open_stores() {
  bool clean = directory_->was_clean_stop();
  PESSOA_CHECK(directory_->begin_writing());
  if (seams_.security) PESSOA_CHECK(seams_.security->begin_audit_log());
  PESSOA_TRY(starts_, directory_->count_start());
  set_aside_ = std::make_unique<persistence::set_aside_store>(*seams_.disk, directory_->path());
  PESSOA_CHECK(set_aside_->load());

  // A small node uses the loop of the links, so that a follower syncs and confirms a batch without waking
  // another thread.
  if (settings_.async_journal && seams_.make_async_writer)
    journal_writer_ = seams_.make_async_writer(journal_loop_ ? *journal_loop_ : *peer_loop_,
                                               directory_->path(), *seams_.log);
  persistence::commit_settings commit;
  commit.writer = journal_writer_.get();
  commit.reserve_bytes = settings_.disk_reserve_bytes;
  commit.always_measures_space = settings_.always_check_space;
  commit.journal_from_logs = settings_.journal_from_logs;
  commit.overlap_bytes_min = settings_.commit_overlap_bytes;
  commit.journal_bytes_max = settings_.journal_bytes_max;
  commit.write_behind_bytes_max = std::min(commit.write_behind_bytes_max, settings_.journal_bytes_max / 2);
  // A power loss may tear a commit that was never acknowledged. The end of a process hardly does.
  if (!directory_->lost_page_cache())
    commit.on_dropped_commit = [this](const std::string& records) {
      seams_.log->warn("storage",
                       "the journal's last commit is incomplete or damaged, and is dropped: " + records
                           + ". If they were acknowledged and no other replica has them, write them again");
    };
  PESSOA_TRY(commits_, persistence::commit_service::open(*seams_.disk, directory_->journal_path(),
                                                         *commit_pool_, *seams_.time, commit));
  PESSOA_CHECK(check_journal());
  log_extents_ = std::make_unique<persistence::log_extents>(*seams_.disk, directory_->path());
  PESSOA_CHECK(log_extents_->load());

  env_.time = seams_.time;
  env_.random = seams_.random;
  env_.reads = read_pool_.get();
  env_.commits = commits_.get();
  indexes_ = std::make_shared<persistence::index_store>(
      *seams_.disk, directory_->path() + "/tables/index",
      persistence::index_store::options{size_.memory_budget_bytes * 3 / 8, [this](const std::string& why) {
                                          counters_.indexes_rebuilt.fetch_add(1, std::memory_order_relaxed);
                                          seams_.log->warn("index",
                                                           "all indexes are rebuilt from their logs: " + why);
                                        }});
  env_.indexes = indexes_.get();
  env_.index_pool = index_pool_.get();
  env_.disk = seams_.disk;
  env_.set_aside = set_aside_.get();
  env_.log = seams_.log;
  env_.routes = &routes_;
  env_.counters = &counters_;
  env_.events = std::make_shared<actors::event_log>();
  env_.queues = std::make_shared<actors::node_queues>();
  env_.floors = std::make_shared<actors::floor_survey>();
  env_.erasures = std::make_shared<actors::erasure_watch>(env_, directory_->path());
  env_.self = directory_->identity().node;
  env_.directory = directory_->identity().directory;
  env_.process = process_;
  env_.clean_stop = clean;
  env_.opens_in_parallel = settings_.opens_in_parallel;
  env_.roles_in_parallel = seams_.roles_in_parallel;
  env_.upkeep_interval = settings_.upkeep_interval;
  env_.scrub_interval = settings_.scrub_interval;
  env_.scrub_bytes_per_second = settings_.scrub_bytes_per_second;
  env_.logs = log_settings_of(settings_);
  const auto page_cache_bytes = settings_.page_cache_bytes.value_or(seams_.machine.memory_bytes / 2);
  if (page_cache_bytes > 0)
    page_cache_ = std::make_unique<persistence::page_cache>(
        [disk = seams_.disk](const std::string& path, auto bytes) {
          disk->evict(path, bytes.begin, bytes.end);
        },
        *commit_pool_, page_cache_bytes);
  env_.logs.cache = page_cache_.get();
  env_.logs.extents = log_extents_.get();
  env_.cold_reads.set_share(settings_.cold_read_percent);
  env_.disk_reserve_bytes = settings_.disk_reserve_bytes;
  env_.metadata_snapshot_bytes = settings_.metadata_snapshot_bytes;
  env_.waiting_bytes_max = settings_.partition_queue_bytes_max;
  env_.commit_overlap_bytes = settings_.commit_overlap_bytes;
  env_.parked_fetches_max = settings_.parked_fetches_max;
  env_.replica_lag_max = settings_.replica_lag_max;
  env_.node_lost_after = settings_.node_lost_after;
  env_.leader_return_delay = settings_.leader_return_delay;
  env_.round_trip = env_.transactions.round_trip = settings_.round_trip;
  env_.balance = settings_.balance;
  env_.balances_load = settings_.balances_load;
  env_.load = {settings_.balance_wait, settings_.balance_traffic_min, settings_.balance_size_min};
  wire_removal();
  env_.coordinator_log_records = settings_.coordinator_log_records;
  env_.groups.offsets_retention = settings_.offsets_retention;
  env_.groups.producers_max = settings_.producers_max;
  env_.groups.producer_expiry = settings_.producer_expiry;
  env_.transactions.timeout_max = settings_.transaction_timeout_max;
  env_.groups.consumer_session = settings_.group_session;
  // Opening the log makes its directory, and durably. Made here, one after the other, thousands of partitions would wait.
  env_.create_partition = [this](const partition_key& key) { return directory_->partition_path(key); };
  env_.table_path = [this](const partition_key& key) { return directory_->table_path(key); };
  env_.delete_partition = [this](const partition_key& key) { return delete_partition(key); };
  env_.retry_deletions = [this] {
    if (!freeing_failed_.exchange(false)) return;
    read_pool_->post([this] {
      if (auto freed = free_deleted(); !freed)
        seams_.log->warn("node", "deleted partitions still take space: " + to_string(freed.error()));
    });
  };
  env_.list_partitions = [this]() -> result<std::vector<partition_key>> {
    std::lock_guard guard{directory_mutex_};
    PESSOA_TRY(auto list, directory_->partitions());
    for (auto& name : list.unknown)
      seams_.log->warn("node",
                       "unknown name in the topics directory, left as it is: " + pessoa::quoted(name));
    return std::move(list.partitions);
  };
  env_.born = seams_.born;
  env_.fatal = seams_.fatal;
  env_.halt = seams_.halt;
  wire_small_files();
  if (seams_.security) wire_security();
  return {};
}

result<void> running_node::check_journal() {
  PESSOA_TRY(const auto loss, persistence::check_for_lost_journal(*seams_.disk, *directory_, *commits_));
  has_lost_journal_ = loss.has_value();
  if (!loss) return {};
  seams_.log->fail("storage",
                   *loss
                       + ". This node's logs may lack their newest records: they catch up from other "
                         "replicas, and health reports a possible loss where there are none");
  awaits_voters_ = directory_->has(persistence::directory_flag::other_voters);
  if (awaits_voters_)
    seams_.log->warn("controller",
                     "this node does not vote until the other voters have accepted it. If most of "
                     "them have lost their journal too, put the files back, or run 'pessoa recover' on a "
                     "node that still has its journal, if one does");
  return {};
}

// Jobs run in any order, so each reads the newest wish.
void running_node::wire_small_files() {
  using persistence::directory_flag;
  other_voters_ = directory_->has(directory_flag::other_voters);
  env_.note_other_voters = [this](bool others) {
    if (other_voters_.exchange(others) != others)
      change_directory([this] { return directory_->set(directory_flag::other_voters, other_voters_); });
  };
  env_.end_metadata_recovery = [this] {
    change_directory([this] {
      awaits_voters_ = false;
      return directory_->set(directory_flag::recovering, false);
    });
  };
  env_.keep_ballast = [this](bool keep) {
    if (!ballast_.exchange(keep) || !keep)
      change_directory([this] { return directory_->keep_ballast(ballast_); });
  };
}

void running_node::change_directory(std::function<result<void>()> change) {
  read_pool_->post([this, change = std::move(change)] {
    std::lock_guard guard{directory_mutex_};
    if (auto changed = change(); !changed) seams_.log->warn("node", to_string(changed.error()));
  });
}

result<void> running_node::delete_partition(const partition_key& key) {
  PESSOA_CHECK(log_extents_->forget(key));
  {
    std::lock_guard guard{directory_mutex_};
    PESSOA_CHECK(directory_->delete_partition(key));
  }
  return free_deleted();
}

// Freeing a large partition takes long, and may block only one storage thread. A deletion that comes while
// another one frees leaves its files to that one.
result<void> running_node::free_deleted() {
  {
    std::lock_guard guard{directory_mutex_};
    if (std::exchange(freeing_, true)) {
      free_again_ = true;
      return {};
    }
  }
  for (;;) {
    auto freed = directory_->finish_deletions();
    std::lock_guard guard{directory_mutex_};
    if (freed && std::exchange(free_again_, false)) continue;
    freeing_ = free_again_ = false;
    freeing_failed_ = !freed;
    if (!freed) return freed.error(); // it is gone by name; the broker's upkeep retries
    return {};
  }
}

// -- listeners ---

result<void> running_node::bind() {
  // Separate, so that consumers can read while producers wait for memory.
  budget_ = byte_budget::make(size_.memory_budget_bytes);
  replies_ = byte_budget::make(std::max<size_t>(size_.memory_budget_bytes / 2, connection_bytes_budget));
  PESSOA_CHECK(bind_rpc());
  PESSOA_CHECK(bind_kafka());
  if (settings_.http_listen) {
    PESSOA_TRY(http_socket_, listen_on(*settings_.http_listen, "http-listen"));
    http_address_ = http_socket_->address();
  }
  PESSOA_CHECK(bind_peers());
  for (uint32_t i = 0; i < size_.network_loops; ++i)
    loops_.push_back(seams_.net->make_loop("pessoa-net-" + std::to_string(i)));
  if (http_socket_) http_loop_ = seams_.net->make_loop("pessoa-http");
  peer_loop_ = seams_.net->make_loop("pessoa-peer");
  for (uint32_t i = 0; i < size_.data_loops; ++i)
    data_loops_.push_back(seams_.net->make_loop("pessoa-data-" + std::to_string(i)));
  if (!data_loops_.empty()) journal_loop_ = seams_.net->make_loop("pessoa-journal");
  return {};
}

result<void> running_node::bind_peers() {
  auto made = listen_on(settings_.peer_listen, "peer-listen");
  if (!made && made.error().code == ec::address_in_use && settings_.peer_port_may_differ) {
    made = listen_on({settings_.peer_listen.host, 0}, "peer-listen");
    if (made)
      seams_.log->info("node", "port " + std::to_string(settings_.peer_listen.port)
                                   + " is in use: other nodes reach this one at " + (*made)->address());
  }
  PESSOA_TRY(peer_socket_, std::move(made));
  peer_address_ = peer_socket_->address();
  peer_advertised_ = advertised(settings_.peer_advertise, *peer_socket_);
  // The first node may stay alone; the controller refuses it when it has not (protocol/metadata/node_rules.hpp).
  if (directory_->is_fresh() ? settings_.join.empty() : directory_->identity().node == node_id{1}) return {};
  return protocol::check_peer_address(peer_advertised_);
}

result<std::shared_ptr<listening_socket>> running_node::listen_on(const host_port& where,
                                                                  const char* setting) {
  auto made = seams_.net->listen(where.host, where.port);
  if (!made)
    return error{made.error().code, std::string{setting} + ": " + made.error().message, made.error().reason};
  return made;
}

std::optional<host_port> running_node::advertised_by(const host_port& told,
                                                     const listening_socket& socket) const {
  auto& host = told.host.empty() ? settings_.advertise.host : told.host;
  if (host.empty()) return std::nullopt;
  return host_port{host, told.port != 0 ? told.port : socket.port()};
}

std::string running_node::advertised(const host_port& told, const listening_socket& socket) const {
  auto address = advertised_by(told, socket);
  return address ? to_string(*address) : socket.address();
}

std::string running_node::ready_line() const {
  auto or_off = [](const std::string& address) { return address.empty() ? "off" : address; };
  std::string named;
  for (auto& endpoint : kafka_)
    if (!endpoint.settings.name.empty()) named += " kafka." + endpoint.settings.name + "=" + endpoint.address;
  for (const auto& endpoint : rpc_)
    if (!endpoint.settings.name.empty()) named += " rpc." + endpoint.settings.name + "=" + endpoint.address;
  return "ready node=" + std::to_string(env_.self.value()) + " rpc=" + rpc_address_ + " peer=" + peer_address_
         + " kafka=" + or_off(kafka_address_) + " http=" + or_off(http_address_) + named;
}

// -- actors ---

void running_node::make_actor_system() {
  actor_config_.set("scheduler.policy", caf::atom("sharing"));
  actor_config_.set("scheduler.max-throughput", messages_per_turn);
  actor_config_.set("scheduler.max-threads", static_cast<size_t>(size_.workers));
  if (seams_.configure_actors) seams_.configure_actors(actor_config_);
  system_ = std::make_unique<caf::actor_system>(actor_config_);
  if (seams_.direct_delivery) env_.direct.open(seams_.ran_directly);
}

result<void> running_node::start_actors() {
  const bool may_join = !settings_.join.empty() && !settings_.begin_new;
  PESSOA_TRY(auto opened, actors::open_or_repair_metadata_log(env_, *directory_,
                                                              {settings_.metadata_snapshot_bytes,
                                                               settings_.cut_metadata_log, log_extents_.get(),
                                                               has_lost_journal_},
                                                              may_join));
  if (removes(opened, env_.self)) {
    if (may_rejoin()) PESSOA_CHECK(directory_->mark_removed());
    return removed_error();
  }
  PESSOA_TRY(auto refuse_older, older_peer_judge(opened, env_));
  // A node that was killed just after it got its id knows no address, and no other node knows its own.
  link_peers(!names_a_node(opened) && (env_.self != node_id{1} || opened.recovering));
  const auto founders = settings_.begin_new ? static_cast<int32_t>(settings_.join.size()) : 0;
  auto first =
      std::make_shared<cluster_created>(cluster_created{directory_->identity().cluster, "", founders});
  auto box = std::make_shared<actors::metadata_log>(std::move(opened));
  services_.env = &env_;
  services_.replies = replies_;
  services_.broker = system_->spawn(actors::broker, &env_);
  env_.disk_refused = [broker = services_.broker] { caf::anon_send(broker, actors::disk_atom::value); };
  services_.controller = system_->spawn(actors::controller, &env_, box, first);
  services_.gateway = system_->spawn(actors::gateway, &env_, services_.controller);
  if (env_.bucket) services_.bucket = system_->spawn(actors::bucket, &env_);
  services_.supervisor = system_->spawn(
      actors::supervisor, &env_,
      actors::supervised_actors{services_.broker, services_.controller, services_.gateway, services_.bucket});
  // Before it first runs, so that a simulated crash does not leave it alive to see its children end.
  if (env_.born) env_.born(services_.supervisor.address());
  services_.elsewhere = std::make_shared<elsewhere_by_loop>(transport());
  services_.security = seams_.security.get();
  services_.quotas = std::make_shared<api::quota_buckets>();
  services_.outboxes = std::make_shared<outbox_by_loop>(env_);
  services_.members = std::make_shared<member_registry>(*system_, &env_);
  services_.cluster = directory_->identity().cluster;
  services_.auto_create = settings_.auto_create;
  services_.default_partitions = static_cast<int32_t>(settings_.default_partitions);
  services_.default_retention_ms = settings_.default_retention_ms;
  services_.offsets_partitions = static_cast<int32_t>(settings_.offsets_partitions);
  services_.version = PESSOA_VERSION;
  services_.data_path = directory_->path();
  env_.ask_controller = [controller =
                             services_.controller](std::shared_ptr<actors::controller_command> command) {
    caf::anon_send(controller, std::move(command));
  };
  caf::anon_send(services_.controller, services_.broker);
  auto hooks = dispatch_to(&env_, services_.controller, services_.broker);
  hooks.reserve_node_id = [this](std::function<void(result<node_id>)> answer) {
    auto command = std::make_shared<actors::controller_command>();
    command->what = reserve_node_id_request{};
    command->reply = actors::make_responder<controller_outcome>(
        [answer = std::move(answer), security = seams_.security](result<controller_outcome> outcome) {
          if (!outcome) return answer(outcome.error());
          if (security)
            security->audit({.principal = "", .listener = "peer"},
                            {"join", api::audit_event::verdict::allowed, "",
                             "node " + std::to_string(outcome->node.value())});
          answer(outcome->node);
        },
        {ec::leader_not_available, "the node is stopping"});
    env_.ask_controller(std::move(command));
  };
  hooks.refuse_older = std::move(refuse_older);
  if (may_rejoin()) hooks.removed = env_.removed;
  hooks.located = [relays = services_.elsewhere](node_id node, const auto& advertised, const auto& dialled) {
    relays->note_location(node, advertised, dialled);
  };
  peers_->start(std::move(hooks));
  return {};
}

void running_node::link_peers(bool lacks_addresses) {
  peer_links_setup setup;
  setup.limits = peer_limits_for(settings_.round_trip);
  setup.limits.security = security_of("peer", listener_security::admission::secret_holders);
  setup.join_list = settings_.join;
  setup.lacks_addresses = lacks_addresses;
  setup.socket = std::move(peer_socket_);
  setup.loop = peer_loop_;
  for (const auto& loop : data_loops_)
    setup.data_loops.push_back(loop.get());
  auto& identity = directory_->identity();
  setup.self = {identity.cluster, identity.node, identity.directory, process_, peer_advertised_};
  setup.self.version_max = seams_.release.link_version;
  setup.time = seams_.time;
  setup.random = seams_.random;
  setup.log = seams_.log;
  peers_ = std::make_unique<peer_links>(std::move(setup));
  env_.peers = peers_.get();
}

void running_node::register_self(std::function<void(result<void>)> on_ready) {
  register_as(has_lost_journal_, std::move(on_ready));
}

// A count of starts that has not risen makes a node stale. The true count follows, so that an older disk is still noticed.
void running_node::register_as(bool is_stale, std::function<void(result<void>)> on_ready) {
  node_registered registration;
  registration.node = env_.self;
  registration.directory = directory_->identity().directory;
  add_rpc_addresses(registration);
  add_kafka_addresses(registration);
  if (http_socket_) registration.http = advertised(settings_.http_advertise, *http_socket_);
  registration.peer = peer_advertised_;
  registration.process = process_;
  if (seams_.mark_directory)
    registration.place = uint64_t{1} << 32U
                         | crc32c(as_bytes(joined(peer_advertised_.substr(0, peer_advertised_.rfind(':')),
                                                  ' ', seams_.mark_directory(settings_.data))));
  registration.rack = settings_.rack;
  registration.leader_rack = settings_.leader_rack;
  registration.bucket = env_.bucket ? env_.bucket->store().name() : "";
  registration.round_trip_ms = static_cast<uint32_t>(settings_.round_trip / std::chrono::milliseconds{1});
  registration.version = PESSOA_VERSION;
  registration.feature_level = seams_.release.feature_level;
  registration.starts = is_stale ? 1 : starts_;
  if (seams_.security)
    registration.security =
        seams_.security->is_enforcing() ? security_mode::enforcing : security_mode::permissive;
  registration.page_cache_lost = directory_->lost_page_cache();
  if (registration.page_cache_lost && !is_stale)
    seams_.log->info("node", "the machine was restarted while this node ran, or the directory is a copy: "
                             "replicas on other nodes lead "
                             "where they can, until those here have caught up");
  auto command = std::make_shared<actors::controller_command>();
  command->what = register_node_request{std::move(registration)};
  command->reply = actors::make_responder<controller_outcome>(
      [this, is_stale, on_ready](const result<controller_outcome>& registered) {
        if (!registered) return on_ready(registered.error());
        if (is_stale) return register_as(false, on_ready);
        when_registered(on_ready);
      },
      {ec::shutting_down, "the controller ended before the node was registered"});
  caf::anon_send(services_.controller, std::move(command));
}

void running_node::when_registered(std::function<void(result<void>)> on_ready) {
  auto reply = actors::make_responder<actors::ready_replicas>(
      [this, on_ready](result<actors::ready_replicas> ready) {
        if (!ready) return on_ready(ready.error());
        seams_.log->info("node", std::to_string(ready->hosted - ready->failed) + " replicas are open");
        bool all_open = ready->failed == 0;
        read_pool_->post([this, on_ready, all_open] {
          note_boot();
          if (auto forgotten = forget_lost_journal(); !forgotten) return on_ready(forgotten.error());
          // Every log has taken what the journal held for it. One that could not be opened has not, and the journal may be
          // the only place where its last records are: it stays for the next start.
          if (!all_open)
            seams_.log->warn("node",
                             "not every replica could be opened: the old journal is kept until all can");
          else if (auto trimmed = commits_->recovery_complete(); !trimmed)
            return on_ready(trimmed.error());
          recovery_ = {seams_.time->now() - began_, bytes_read_so_far() - read_before_};
          serve(on_ready);
        });
      },
      {ec::shutting_down, "the broker ended before the node was ready"});
  caf::anon_send(services_.broker,
                 std::make_shared<actors::all_ready_wait>(actors::all_ready_wait{std::move(reply)}));
}

// The controller knows by now that this node may have lost records. Without the note, the next start says it once more.
void running_node::note_boot() {
  std::lock_guard guard{directory_mutex_};
  if (auto noted = directory_->note_boot(); !noted)
    seams_.log->warn("node", "the machine's boot id cannot be recorded: " + to_string(noted.error()));
}

// The evidence goes with the old journal. Until then, putting its files back undoes the loss.
result<void> running_node::forget_lost_journal() {
  if (!has_lost_journal_) return {};
  const std::lock_guard guard{directory_mutex_};
  if (awaits_voters_) PESSOA_CHECK(directory_->set(persistence::directory_flag::recovering, true));
  return directory_->set(persistence::directory_flag::journal_lost, false);
}

void running_node::serve(std::function<void(result<void>)> on_ready) {
  std::unique_lock life{life_mutex_};
  if (stopping_ || clients_ != stage::serving) {
    // Only its removal stops the clients of a node that is not stopping itself.
    auto why =
        stopping_ ? error{ec::shutting_down, "the node was stopped before it was ready"} : removed_error();
    life.unlock();
    return on_ready(std::move(why));
  }
  PESSOA_ASSERT(routes_.load()->feature_level >= oldest_feature_level);
  for (auto& endpoint : rpc_)
    serve_rpc(endpoint);
  serve_kafka();
  serve_http();
  has_served_ = true;
  if (seams_.security && !seams_.security->is_enforcing())
    seams_.log->warn("security", "this cluster is permissive: it serves everyone; 'pessoa status' says why");
  life.unlock();
  on_ready({});
}

void running_node::serve_http() {
  auto keep = [this](metric_handles made) {
    metric_handles_.insert(metric_handles_.end(), made.begin(), made.end());
  };
  keep(process_metrics(metrics_, *seams_.time, PESSOA_VERSION));
  keep({metrics_.gauge("pessoa_node_info", "1, with the node's id and its rack as labels.",
                       {{"node", std::to_string(env_.self.value())}, {"rack", settings_.rack}},
                       [] { return 1; })});
  keep(budget_metrics(metrics_, "requests", budget_));
  keep(budget_metrics(metrics_, "replies", replies_));
  std::vector<const rpc_listener*> rpc_listeners;
  for (const auto& endpoint : rpc_)
    rpc_listeners.push_back(endpoint.listener.get());
  keep(rpc_listener_metrics(metrics_, std::move(rpc_listeners)));
  if (!kafka_.empty()) {
    std::vector<const stream_listener*> listeners;
    for (auto& endpoint : kafka_)
      listeners.push_back(endpoint.listener.get());
    keep(kafka_listener_metrics(metrics_, std::move(listeners)));
    keep(counter_metrics(metrics_, kafka_counters_));
  }
  keep(request_times_->publish(metrics_));
  keep(counter_metrics(metrics_, counters_));
  keep(recovery_metrics(metrics_, recovery_));
  keep(storage_metrics(metrics_, env_));
  keep(page_cache_metrics(metrics_, page_cache_.get()));
  keep(peer_metrics(metrics_, *peers_));
  keep(health_metrics(metrics_, env_));
  if (env_.bucket) keep(bucket_metrics(metrics_, env_));
  if (seams_.security)
    keep({metrics_.gauge("pessoa_tls_certificate_expiry_timestamp_seconds",
                         "When the certificate that clients are shown expires.", {},
                         [this] { return static_cast<double>(seams_.security->certificate_expiry()); })});
  if (!http_socket_) return;
  http_handlers handlers;
  handlers.why_not_ready = [this] {
    auto reasons = api::why_not_ready(view_of(env_));
    if (listener_ended_) reasons.push_back("a listener accepts no more connections: restart the node");
    return reasons;
  };
  handlers.why_not_in_sync = [this] { return api::why_not_in_sync(view_of(env_)); };
  auto internal = std::make_shared<front>(services_, *http_loop_, api::caller{}, nullptr);
  auto others = std::make_shared<remote_nodes>(*internal, services_.elsewhere, services_.cluster);
  auto groups = std::make_shared<group_lag>(lag_reader{internal, others}, metrics_);
  auto mirrors = std::make_shared<mirror_metrics>(lag_reader{internal, others}, metrics_);
  auto queues = std::make_shared<queue_metrics>(lag_reader{std::move(internal), std::move(others)}, metrics_);
  handlers.before_metrics = [groups = std::move(groups), mirrors = std::move(mirrors),
                             queues = std::move(queues),
                             topics = std::make_shared<topic_metrics>(env_, metrics_)] {
    topics->update();
    return kj::joinPromises(kj::arr(groups->look(), mirrors->look(), queues->look()));
  };
  handlers.metrics = [this] { return metrics_.exposition(); };
  if (seams_.security) secure_http(handlers);
  http_server_options options;
  options.security = transport();
  options.rpc_hint = "clients are served on " + rpc_address_;
  options.on_refused = [this](const std::string& peer, const error& why) {
    seams_.log->info("http", "refused a connection from " + peer + ": " + to_string(why));
  };
  http_ = http_server::start(std::move(http_socket_), http_loop_, std::move(handlers), std::move(options));
}

} // namespace pessoa::node
