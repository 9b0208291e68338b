// The front of a node: the listeners of every protocol call the actors through it, with promises on the loop
// of one connection.
//
// Thin: routes are read, commands are sent, answers come back over a bridge. Copies share the state of the
// connection; it must not outlive the node. The promises of its functions: kafka/gateway.hpp.
#pragma once

#include "kafka/gateway.hpp"
#include "node/outbox.hpp"
#include "node/services.hpp"
#include "node/stream/byte_budget.hpp"
#include "schema/batch/record_page.hpp"

#include <algorithm>

namespace pessoa::node {

using kafka::creation_errors;

// Longest time a caller may ask us to hold a request.
inline constexpr uint32_t wait_ms_max = 600'000;

struct fetched_records {
  record_page page;
  offset high_watermark{0}, log_start{0};
  std::shared_ptr<void> charge; // the page's share of the memory for replies
};

class front final : public kafka::gateway {
public:
  // `replies` is the connection's part of the memory for answers. `connection` rises with each that the node accepts.
  front(const services& node, io_loop& loop, std::shared_ptr<byte_budget> replies, uint64_t connection = 0)
      : node_(node), loop_(loop), outbox_(node.outboxes->on(loop)), replies_(std::move(replies)),
        connection_(connection), opened_(node.env->time->now()) {}

  [[nodiscard]] const services& node() const { return node_; }
  [[nodiscard]] io_loop& loop() const override { return loop_; }
  [[nodiscard]] instant deadline_in(uint32_t ms) const {
    return node_.env->time->now() + std::chrono::milliseconds{std::min(ms, wait_ms_max)};
  }

  [[nodiscard]] std::shared_ptr<const actors::routing_snapshot> routes() const override {
    return node_.env->routes->load();
  }
  [[nodiscard]] const clock& time() const override { return *node_.env->time; }
  [[nodiscard]] node_id self() const override { return node_.env->self; }
  [[nodiscard]] bool auto_create() const override { return node_.auto_create; }
  [[nodiscard]] int32_t default_partitions() const override { return node_.default_partitions; }
  [[nodiscard]] kafka::data_place data() const override {
    kafka::data_place out{node_.data_path, std::nullopt};
    if (auto space = node_.env->commits->space()) out.room = {space->free_bytes, space->total_bytes};
    return out;
  }
  [[nodiscard]] std::shared_ptr<void> reserve_reply(size_t bytes) override;
  [[nodiscard]] int32_t offsets_partitions() const override { return node_.offsets_partitions; }
  kj::Promise<void> after(duration span) override {
    return loop_.timer().afterDelay(span.count() * kj::NANOSECONDS);
  }

  [[nodiscard]] std::map<node_id, instant> broken_links() const override {
    return node_.env->routes->broken_links();
  }
  bool note_cut_off_request() override;
  kafka::redirect take_redirect() override;
  // Resolves, with the error for the client, once this node is without a controller. Never at once.
  kj::Promise<error> when_isolated();

  void produce(const topic_id& topic, partition_id partition,
               std::shared_ptr<actors::produce_command> command) override;
  // The same with a promise; `reply` is set here.
  kj::Promise<result<protocol::produced>> store(const topic_id& topic, partition_id partition,
                                                std::shared_ptr<actors::produce_command> command);
  kj::Promise<result<actors::fetched>> fetch(const topic_id& topic, partition_id partition,
                                             std::shared_ptr<actors::fetch_command> command) override;
  // A fetch whose batches are decoded on a storage thread. Errors also: those of read_record_page.
  kj::Promise<result<fetched_records>> fetch_records(const topic_id& topic, partition_id partition,
                                                     std::shared_ptr<actors::fetch_command> command,
                                                     const page_limits& limits);
  kj::Promise<result<actors::offset_answer>>
  find_offset(const topic_id& topic, partition_id partition,
              std::shared_ptr<actors::offset_query> query) override;
  kj::Promise<result<protocol::epoch_end>>
  find_epoch_end(const topic_id& topic, partition_id partition,
                 std::shared_ptr<actors::epoch_query> query) override;
  kj::Promise<result<offset>> delete_records(const topic_id& topic, partition_id partition,
                                             offset before) override;
  kj::Promise<result<actors::partition_status>> status(const actors::partition_route& route,
                                                       bool confirmed = false);
  kj::Promise<result<actors::partition_status>> copy_status(const actors::partition_route& route) override;
  // The same, with the times of the batches that have these offsets.
  kj::Promise<result<actors::partition_status>> copy_status(const actors::partition_route& route,
                                                            std::vector<offset> unread);

  kj::Promise<result<protocol::group_answer>> ask_group(const std::string& group,
                                                        protocol::group_request request) override;
  kj::Promise<result<protocol::groups_listed>> list_groups() override;
  // From now on the member that speaks here is a native one. `on_rebalance` is called on any thread.
  void host_native_member(std::function<void()> on_rebalance);
  // Ends the member actors before the connection ends.
  void end_members();
  // The groups whose records lie in this partition of the offsets topic. Errors: unknown_partition,
  // not_leader, overloaded.
  kj::Promise<result<protocol::groups_listed>> groups_of(partition_id partition);

  kj::Promise<result<actors::committed_change>> create_topic(protocol::create_topic_request request) override;
  kj::Promise<result<actors::committed_change>> alter_topic(protocol::alter_topic_request request) override;
  kj::Promise<result<actors::committed_change>> delete_topic(std::string name) override;
  kj::Promise<result<actors::committed_change>> delete_topic(topic_id id) override;
  kj::Promise<result<metadata_index>> acknowledge_recovery();
  kj::Promise<creation_errors> create_topics(std::set<std::string> names, instant deadline) override;
  kj::Promise<void> all_ready() override;
  // When this node has applied `index`. Errors: timed_out, shutting_down.
  kj::Promise<result<metadata_index>> applied(metadata_index index, uint32_t timeout_ms);
  kj::Promise<result<producer_id>> new_producer_id() override;

private:
  // The partition a request is for, on this node.
  [[nodiscard]] result<actors::leader_actor> local_leader(const topic_id& topic, partition_id index) const;
  [[nodiscard]] result<actors::leader_actor> local_leader(const actors::topic_route* route,
                                                          const topic_id& topic, partition_id index) const;
  // Whether this node is cut off as the leader of the partition (actors/routing.hpp).
  [[nodiscard]] bool cut_off(const topic_id& topic, partition_id index) const;
  kj::Promise<result<actors::committed_change>> change(controller_request what);

  const services& node_;
  io_loop& loop_;
  std::shared_ptr<outbox> outbox_;
  std::shared_ptr<byte_budget> replies_;
  uint64_t connection_;
  instant opened_;
  std::shared_ptr<kafka::redirect> redirect_ = std::make_shared<kafka::redirect>(kafka::redirect::none);
  // In which epochs of the offsets topic's partitions members have spoken on this connection.
  std::shared_ptr<std::map<partition_id, leader_epoch>> coordinated_ =
      std::make_shared<std::map<partition_id, leader_epoch>>();
  std::shared_ptr<class connection_members> members_; // made with the first request of a member
};

} // namespace pessoa::node
