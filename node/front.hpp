// The front of a real node: api/front.hpp over the actors, with promises on the loop of one connection.
//
// Thin: routes are read, commands are sent, answers come back over a bridge. Copies share the state of the
// connection; it must not outlive the node.
#pragma once

#include "api/front.hpp"
#include "node/outbox.hpp"
#include "node/services.hpp"
#include "node/stream/byte_budget.hpp"

namespace pessoa::node {

class front final : public api::front {
public:
  // `replies` is the connection's part of the memory for answers. `connection` rises with each that the node accepts.
  front(const services& node, io_loop& loop, api::caller who, std::shared_ptr<byte_budget> replies,
        uint64_t connection = 0)
      : api::front(std::move(who)), node_(node), loop_(loop), outbox_(node.outboxes->on(loop)),
        replies_(std::move(replies)), connection_(connection), opened_(node.env->time->now()) {}

  [[nodiscard]] api::security_services* security() const override { return node_.security; }
  [[nodiscard]] io_loop& loop() const override { return loop_; }
  [[nodiscard]] log_sink& log() const override { return *node_.env->log; }
  [[nodiscard]] actors::event_log& events() const override { return *node_.env->events; }
  [[nodiscard]] uint64_t process() const override { return node_.env->process; }
  [[nodiscard]] api::node_view view() const override;
  void note(const actors::notice& what, duration lasts) const override {
    node_.env->notices.note(what, time().now(), lasts);
  }
  [[nodiscard]] std::shared_ptr<const actors::routing_snapshot> routes() const override {
    return node_.env->routes->load();
  }
  [[nodiscard]] const clock& time() const override { return *node_.env->time; }
  [[nodiscard]] node_id self() const override { return node_.env->self; }
  [[nodiscard]] bool auto_create() const override { return node_.auto_create; }
  [[nodiscard]] int32_t default_partitions() const override { return node_.default_partitions; }
  [[nodiscard]] int64_t default_retention_ms() const override { return node_.default_retention_ms; }
  [[nodiscard]] api::data_place data() const override {
    api::data_place out{node_.data_path, std::nullopt};
    if (auto space = node_.env->commits->space()) out.room = {space->free_bytes, space->total_bytes};
    return out;
  }
  [[nodiscard]] std::shared_ptr<void> reserve_reply(size_t bytes) override;
  [[nodiscard]] bool has_spare_reply_memory() const override;
  [[nodiscard]] int32_t offsets_partitions() const override { return node_.offsets_partitions; }

  [[nodiscard]] std::map<node_id, instant> broken_links() const override {
    return node_.env->routes->broken_links();
  }
  [[nodiscard]] metadata_index metadata_received() const override {
    return node_.env != nullptr ? node_.env->metadata_received.load() : metadata_index{-1};
  }
  bool note_cut_off_request() override;
  api::redirect take_redirect() override;
  kj::Promise<error> when_isolated() override;

  kj::Promise<result<actors::fetched>> fetch(const topic_id& topic, partition_id partition,
                                             std::shared_ptr<actors::fetch_command> command) override;
  [[nodiscard]] std::optional<actors::readable_offsets>
  readable_offsets(const partition_key& key) const override;
  kj::Promise<result<api::fetched_records>> fetch_records(const topic_id& topic, partition_id partition,
                                                          std::shared_ptr<actors::fetch_command> command,
                                                          const page_limits& limits) override;
  kj::Promise<result<actors::offset_answer>>
  find_offset(const topic_id& topic, partition_id partition,
              std::shared_ptr<actors::offset_query> query) override;
  kj::Promise<result<protocol::epoch_end>>
  find_epoch_end(const topic_id& topic, partition_id partition,
                 std::shared_ptr<actors::epoch_query> query) override;
  kj::Promise<result<actors::partition_status>> status(const actors::partition_route& route,
                                                       bool confirmed) override;
  kj::Promise<result<actors::partition_status>> copy_status(const actors::partition_route& route,
                                                            std::vector<offset> unread) override;
  kj::Promise<result<std::vector<persistence::lost_offsets>>>
  send_loss_acceptance(const partition_key& key, const partition_origin& in_bucket) override;
  kj::Promise<result<actors::verified_log>> verify_replica(const partition_key& key, offset from,
                                                           offset end) override;

  kj::Promise<result<compaction_progress>> local_compaction_progress(const topic_id& topic) override;

  [[nodiscard]] std::unique_ptr<api::front> for_member(api::caller member) const override;
  kj::Promise<result<protocol::groups_listed>> groups_of(partition_id partition) override;
  void host_native_member(std::function<void()> on_rebalance) override;
  void end_members() override;
  [[nodiscard]] std::map<std::string, size_t> members_by_group() const override;

  kj::Promise<result<std::shared_ptr<const producer_table>>> producers(const partition_key& key) override;

  kj::Promise<void> all_ready() override;
  kj::Promise<result<metadata_index>> applied(metadata_index index, uint32_t timeout_ms) override;
  kj::Promise<result<producer_id>> new_producer_id() override;
  void want_replica(const partition_key& key) override;

private:
  [[nodiscard]] api::quota_buckets* buckets() const override { return node_.quotas.get(); }
  void send_batch(const actors::routing_snapshot& routes, const actors::topic_route& topic,
                  partition_id partition, std::shared_ptr<actors::produce_command> command) override;
  void refuse_as_leader(const actors::topic_route& topic, partition_id partition, const error& why,
                        const actors::responder_ptr<protocol::produced>& reply) override;
  kj::Promise<result<index_answer>> send_index_query(const partition_key& key, index_request what,
                                                     instant deadline) override;
  kj::Promise<result<offset>> send_deletion(const topic_id& topic, partition_id partition,
                                            offset before) override;
  kj::Promise<result<protocol::group_answer>> send_to_group(const std::string& group,
                                                            protocol::group_request request) override;
  kj::Promise<result<protocol::transaction_answer>>
  send_to_transactions(partition_id partition, protocol::transaction_request request) override;
  kj::Promise<result<protocol::group_answer>> send_to_groups(partition_id partition,
                                                             protocol::group_request request) override;
  kj::Promise<result<actors::partition_status>> send_cut_query(const partition_key& key) override;
  kj::Promise<result<protocol::worker_answer>> send_to_dispatcher(const std::string& queue,
                                                                  protocol::worker_request request) override;
  kj::Promise<result<peer::queue_answer>> send_queue_call(peer::queue_call call) override;
  void send_abort(const partition_key& key, const producer_identity& producer) override;
  kj::Promise<result<controller_outcome>> send_to_controller(controller_request request) override;
  bool send_to_bucket(const std::shared_ptr<actors::bucket_command>& command) override;

  // The partition a request is for, on this node.
  [[nodiscard]] result<actors::leader_actor> local_leader(const topic_id& topic, partition_id index) const;
  [[nodiscard]] result<actors::leader_actor> local_leader(const actors::topic_route& topic,
                                                          partition_id index) const;
  // Null where local_leader() has an error.
  [[nodiscard]] const actors::leader_actor* find_leader(const actors::routing_snapshot& routes,
                                                        const partition_key& key) const;
  // Whether this node is cut off as the leader of the partition (actors/routing.hpp).
  [[nodiscard]] bool cut_off(const topic_id& topic, partition_id index) const;

  const services& node_;
  io_loop& loop_;
  std::shared_ptr<outbox> outbox_;
  std::shared_ptr<byte_budget> replies_;
  uint64_t connection_;
  uint64_t reader_ = 0; // of the block cache, from the first fetch on
  instant opened_;
  std::shared_ptr<api::redirect> redirect_ = std::make_shared<api::redirect>(api::redirect::none);
  // In which epochs of the offsets topic's partitions members have spoken on this connection.
  std::shared_ptr<std::map<partition_id, leader_epoch>> coordinated_ =
      std::make_shared<std::map<partition_id, leader_epoch>>();
  std::shared_ptr<class connection_members> members_; // made with the first request of a member
};

} // namespace pessoa::node
