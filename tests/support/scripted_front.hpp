// A node that answers as it is told: for what a whole node cannot be brought to, and for fuzzing. One loop, virtual time.
#pragma once

#include "api/front.hpp"
#include "tests/node/test_loop.hpp"
#include "tests/support/virtual_clock.hpp"

#include <functional>

namespace pessoa::test {

class scripted_front final : public api::front {
public:
  template <class T>
  using later = kj::Promise<result<T>>;

  // The part that a test keeps; the connection owns the front.
  struct script final : log_sink {
    explicit script(node::test_loop& loop) : loop(loop) {
      table = std::make_shared<actors::routing_snapshot>();
      table->controller = node_id{1};
      add_node(1, "127.0.0.1:9092");
    }
    void add_node(int32_t id, std::string kafka) {
      actors::node_route node;
      node.registration.node = node_id{id};
      node.registration.kafka = std::move(kafka);
      table->nodes[node_id{id}] = node;
    }
    // Led by `leader`, in epoch 3.
    actors::topic_route& add_topic(const std::string& name, int32_t partitions, int32_t leader = 1) {
      auto route = std::make_shared<actors::topic_route>();
      topic_id::bytes_type raw{};
      raw[0] = static_cast<uint8_t>(table->topics.size() + 1);
      route->id = topic_id{raw};
      route->name = name;
      for (int32_t i = 0; i < partitions; ++i)
        route->partitions.push_back(
            {node_id{leader}, leader_epoch{3}, {node_id{leader}}, {node_id{leader}}, {}, {}});
      table->topics.insert_or_assign(route->id, route);
      table->by_name.insert_or_assign(name, route->id);
      return *route;
    }

    node::test_loop& loop;
    virtual_clock clock;
    std::shared_ptr<actors::routing_snapshot> table;
    bool creates = false;
    bool room = true;    // in the memory for answers
    size_t reserved = 0; // now
    size_t fetches = 0;  // asked so far
    std::map<node_id, instant> broken_links;
    actors::verified_log replica;
    actors::event_log events;
    std::vector<std::string> logged;
    api::redirect next_redirect = api::redirect::none;
    std::function<result<protocol::produced>(partition_id, actors::produce_command&)> on_produce;
    std::function<later<actors::fetched>(partition_id, actors::fetch_command&)> on_fetch;
    std::function<result<actors::offset_answer>(partition_id, const actors::offset_query&)> on_offset;
    std::function<result<protocol::epoch_end>(partition_id, const actors::epoch_query&)> on_epoch;
    std::function<later<offset>(partition_id, offset before)> on_deletion;
    std::function<result<controller_outcome>(const std::string& name)> on_change;
    std::function<result<producer_id>()> on_id;
    std::function<result<protocol::group_answer>(const protocol::group_request&)> on_group;
    std::function<result<protocol::transaction_answer>(const protocol::transaction_request&)> on_transaction;
    producer_table producers;
    std::vector<producer_identity> aborts_requested;

    void write(log_level, std::string_view, std::string_view line) override { logged.emplace_back(line); }
    void pass(duration d) {
      clock.pass(d);
      loop.pass(d);
    }
  };

  explicit scripted_front(std::shared_ptr<script> how,
                          api::caller who = {api::client_protocol::kafka, "127.0.0.1:50001"})
      : front(std::move(who)), s(std::move(how)) {}

  std::shared_ptr<const actors::routing_snapshot> routes() const override { return s->table; }
  const pessoa::clock& time() const override { return s->clock; }
  node_id self() const override { return node_id{1}; }
  bool auto_create() const override { return s->creates; }
  int32_t default_partitions() const override { return 1; }
  int64_t default_retention_ms() const override { return -1; }
  int32_t offsets_partitions() const override { return 2; }
  std::map<node_id, instant> broken_links() const override { return s->broken_links; }
  api::node_view view() const override { return {s->table, self(), s->table->controller, std::nullopt}; }
  actors::event_log& events() const override { return s->events; }
  uint64_t process() const override { return 1; }
  log_sink& log() const override { return *s; }
  api::redirect take_redirect() override { return s->next_redirect; }
  api::data_place data() const override { return {"/data", std::nullopt}; }
  later<actors::partition_status> status(const actors::partition_route& route, bool) override {
    return copy_status(route, {});
  }
  later<std::vector<persistence::lost_offsets>> send_loss_acceptance(const partition_key&,
                                                                     const partition_origin&) override {
    return result<std::vector<persistence::lost_offsets>>{ec::election_not_needed, "no damage is scripted"};
  }
  later<compaction_progress> local_compaction_progress(const topic_id& /*topic*/) override {
    return result<compaction_progress>{compaction_progress{}};
  }
  later<actors::verified_log> verify_replica(const partition_key&, offset, offset) override {
    return result<actors::verified_log>{s->replica};
  }
  later<actors::partition_status> copy_status(const actors::partition_route&, std::vector<offset>) override {
    return result<actors::partition_status>{actors::partition_status{}};
  }
  std::shared_ptr<void> reserve_reply(size_t bytes) override {
    if (!s->room) return nullptr;
    s->reserved += bytes;
    return {new size_t{bytes}, [s = s](size_t* taken) {
              s->reserved -= *taken;
              delete taken;
            }};
  }
  io_loop& loop() const override { return s->loop; }
  kj::Promise<result<index_answer>> send_index_query(const partition_key&, index_request, instant) override {
    return result<index_answer>{ec::not_leader, "the script has no index"};
  }
  void send_batch(const actors::routing_snapshot&, const actors::topic_route& topic, partition_id partition,
                  std::shared_ptr<actors::produce_command> command) override {
    auto outcome = outcome_at(topic.id, partition, s->on_produce, *command); // it may replace the reply
    command->reply->answer(std::move(outcome));
  }
  later<actors::fetched> fetch(const topic_id& topic, partition_id partition,
                               std::shared_ptr<actors::fetch_command> command) override {
    ++s->fetches;
    auto* route = s->table->find(topic);
    if (route == nullptr || partition.value() < 0
        || static_cast<size_t>(partition.value()) >= route->partitions.size())
      return result<actors::fetched>{ec::unknown_partition, "there is none"};
    if (!s->on_fetch) return result<actors::fetched>{actors::fetched{}};
    return s->on_fetch(partition, *command);
  }
  later<api::fetched_records> fetch_records(const topic_id&, partition_id,
                                            std::shared_ptr<actors::fetch_command>,
                                            const page_limits&) override {
    return result<api::fetched_records>{api::fetched_records{}};
  }
  later<actors::offset_answer> find_offset(const topic_id& topic, partition_id partition,
                                           std::shared_ptr<actors::offset_query> query) override {
    return at(topic, partition, s->on_offset, *query);
  }
  later<protocol::epoch_end> find_epoch_end(const topic_id& topic, partition_id partition,
                                            std::shared_ptr<actors::epoch_query> query) override {
    return at(topic, partition, s->on_epoch, *query);
  }
  later<offset> send_deletion(const topic_id&, partition_id partition, offset before) override {
    return s->on_deletion ? s->on_deletion(partition, before) : result<offset>{before};
  }
  later<protocol::worker_answer> send_to_dispatcher(const std::string& /*queue*/,
                                                    protocol::worker_request /*request*/) override {
    return result<protocol::worker_answer>{ec::not_leader, "there is no dispatcher"};
  }
  later<peer::queue_answer> send_queue_call(peer::queue_call /*call*/) override {
    return result<peer::queue_answer>{ec::not_found, "there is no coordinator"};
  }
  later<protocol::group_answer> send_to_group(const std::string&, protocol::group_request request) override {
    return s->on_group ? s->on_group(request)
                       : result<protocol::group_answer>{ec::not_leader, "there is no coordinator"};
  }
  later<protocol::transaction_answer> send_to_transactions(partition_id,
                                                           protocol::transaction_request request) override {
    return s->on_transaction
               ? s->on_transaction(request)
               : result<protocol::transaction_answer>{ec::not_leader, "there is no coordinator"};
  }
  later<protocol::group_answer> send_to_groups(partition_id, protocol::group_request) override {
    return result<protocol::group_answer>{ec::not_leader, "there is no coordinator"};
  }
  later<actors::partition_status> send_cut_query(const partition_key&) override {
    return result<actors::partition_status>{ec::not_leader, "there is no leader"};
  }
  void send_abort(const partition_key&, const producer_identity& producer) override {
    s->aborts_requested.push_back(producer);
  }
  later<std::shared_ptr<const producer_table>> producers(const partition_key&) override {
    return result<std::shared_ptr<const producer_table>>{
        std::make_shared<const producer_table>(s->producers)};
  }
  std::unique_ptr<api::front> for_member(api::caller member) const override {
    return std::make_unique<scripted_front>(s, std::move(member));
  }
  void host_native_member(std::function<void()>) override {}
  void end_members() override {}
  std::map<std::string, size_t> members_by_group() const override { return {}; }
  later<protocol::groups_listed> groups_of(partition_id) override {
    return result<protocol::groups_listed>{protocol::groups_listed{}};
  }
  later<controller_outcome> send_to_controller(controller_request request) override {
    if (auto* create = std::get_if<create_topic_request>(&request)) return change(create->name);
    if (auto* alter = std::get_if<alter_topic_request>(&request)) return change(alter->name);
    if (auto* remove = std::get_if<delete_topic_request>(&request))
      return change(remove->id ? to_string(*remove->id) : remove->name);
    return change("");
  }
  later<metadata_index> applied(metadata_index index, uint32_t) override {
    return result<metadata_index>{index};
  }
  kj::Promise<void> all_ready() override { return kj::READY_NOW; }
  later<producer_id> new_producer_id() override {
    return s->on_id ? s->on_id() : result<producer_id>{producer_id{4}};
  }

private:
  template <class Outcome, class Command>
  later<Outcome> at(const topic_id& topic, partition_id partition,
                    std::function<result<Outcome>(partition_id, Command&)>& script,
                    std::remove_const_t<Command>& command) {
    return outcome_at(topic, partition, script, command);
  }
  template <class Outcome, class Command>
  result<Outcome> outcome_at(const topic_id& topic, partition_id partition,
                             std::function<result<Outcome>(partition_id, Command&)>& script,
                             std::remove_const_t<Command>& command) {
    auto* route = s->table->find(topic);
    if (route == nullptr || partition.value() < 0
        || static_cast<size_t>(partition.value()) >= route->partitions.size())
      return result<Outcome>{ec::unknown_partition, "there is none"};
    return script ? script(partition, command) : result<Outcome>{Outcome{}};
  }
  later<controller_outcome> change(const std::string& name) {
    return s->on_change ? s->on_change(name) : result<controller_outcome>{controller_outcome{}};
  }

  std::shared_ptr<script> s;
};

} // namespace pessoa::test
