// The handlers' only interface to their node; node/front.hpp implements it.
//
// One per connection, on the connection's loop: every promise resolves there. A request is sent before the
// function returns, so two calls in a row reach a partition in this order. No promise rejects for an outcome;
// errors are values. Dropping a promise ends the wait and undoes nothing.
#pragma once

#include "actors/messages.hpp"
#include "actors/routing.hpp"
#include "schema/seams/io_loop.hpp"

#include <kj/async.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace pessoa::kafka {

// Why topics could not be created, by name.
using creation_errors = std::map<std::string, error>;

// A node's data directory, and its free space as last measured.
struct data_place {
  struct space {
    uint64_t free_bytes, total_bytes;
  };
  std::string path;
  std::optional<space> room;
};

// How a node that is cut off from the others gets a client to ask another node. Kafka's clients keep asking over a
// connection that works.
enum class redirect : uint8_t {
  none,
  omit_self, // from the brokers and the leaders in the answer
  disconnect // the client was told, and asks here again
};

class gateway {
public:
  virtual ~gateway() noexcept(false) = default;

  // -- facts, at once ---
  // Topics, leaders, nodes as this node knows them now. Keep it for as long as you look at it.
  [[nodiscard]] virtual std::shared_ptr<const actors::routing_snapshot> routes() const = 0;
  [[nodiscard]] virtual const clock& time() const = 0;
  [[nodiscard]] virtual node_id self() const = 0;
  // Whether a topic is created when a producer first asks for it.
  [[nodiscard]] virtual bool auto_create() const = 0;
  // Of a topic that is created without a number.
  [[nodiscard]] virtual int32_t default_partitions() const = 0;
  // The partitions of the topic for consumer groups, when it is created.
  [[nodiscard]] virtual int32_t offsets_partitions() const = 0;
  [[nodiscard]] virtual data_place data() const = 0;
  // A place for so many bytes in the node's memory for answers; null when it is full.
  [[nodiscard]] virtual std::shared_ptr<void> reserve_reply(size_t bytes) = 0;
  virtual kj::Promise<void> after(duration span) = 0;
  // The connection's: it outlives every actor that may hold a reply.
  [[nodiscard]] virtual io_loop& loop() const = 0;

  // -- failures of other nodes. The defaults are those of a node without peers ---
  // When the links to other nodes broke, of those that do not stand again.
  [[nodiscard]] virtual std::map<node_id, instant> broken_links() const { return {}; }
  // Notes that this client has asked for something that this node cannot do while it is cut off. Returns whether it
  // had done so before on this connection.
  virtual bool note_cut_off_request() { return false; }
  // For the next request for metadata: none unless such a request was noted, and the node is still cut off. So a
  // client that finds no other node and connects again can read what is committed here.
  virtual redirect take_redirect() { return redirect::none; }

  // -- one partition. All may answer unknown_topic_id, unknown_partition, not_leader, leader_not_available,
  //    storage_failed. `reply` of the command is set here, but for produce ---
  // The outcome goes to `command->reply`, which the caller sets: on any thread, perhaps before this returns.
  // Requires: the batch was validated (schema's validate_batch).
  virtual void produce(const topic_id& topic, partition_id partition,
                       std::shared_ptr<actors::produce_command> command) = 0;
  // Dropping it abandons a parked fetch.
  virtual kj::Promise<result<actors::fetched>> fetch(const topic_id& topic, partition_id partition,
                                                     std::shared_ptr<actors::fetch_command> command) = 0;
  virtual kj::Promise<result<actors::offset_answer>>
  find_offset(const topic_id& topic, partition_id partition, std::shared_ptr<actors::offset_query> query) = 0;
  // Where an epoch of the partition ended (protocol/partition/epoch_rules.hpp).
  virtual kj::Promise<result<protocol::epoch_end>>
  find_epoch_end(const topic_id& topic, partition_id partition,
                 std::shared_ptr<actors::epoch_query> query) = 0;
  // Records before `before` are gone for readers; -1 means all that can be read. Comes to where the partition begins now.
  // Errors also: offset_out_of_range, denied (the records are those of consumer groups).
  virtual kj::Promise<result<offset>> delete_records(const topic_id& topic, partition_id partition,
                                                     offset before) = 0;

  // Of the copy that this node has, leading or not. Requires: it has one (`hosted`).
  virtual kj::Promise<result<actors::partition_status>> copy_status(const actors::partition_route& route) = 0;

  // -- consumer groups ---
  // Asks the coordinator of this group, if it is here. Errors: not_leader (it is elsewhere), overloaded (it
  // is still reading what was committed), disconnected (the group has had another coordinator since a member
  // spoke on this connection: its later requests on this connection are outdated, and the connection has to
  // end).
  virtual kj::Promise<result<protocol::group_answer>> ask_group(const std::string& group,
                                                                protocol::group_request request) = 0;
  // All groups that this node coordinates. Errors: overloaded.
  virtual kj::Promise<result<protocol::groups_listed>> list_groups() = 0;

  // -- the cluster ---
  // Decided by the controller and applied on this node. Errors: the controller's; unknown_result when it was, or may have
  // been, decided and is not applied here.
  virtual kj::Promise<result<actors::committed_change>>
  create_topic(protocol::create_topic_request request) = 0;
  virtual kj::Promise<result<actors::committed_change>>
  alter_topic(protocol::alter_topic_request request) = 0;
  virtual kj::Promise<result<actors::committed_change>> delete_topic(std::string name) = 0;
  virtual kj::Promise<result<actors::committed_change>> delete_topic(topic_id id) = 0;
  // Creates the topics with the cluster's defaults, one after the other, and waits until this node leads them
  // as far as it should. A topic that exists already is no error. Topics that are not reached by the deadline
  // are not created, and get an error.
  virtual kj::Promise<creation_errors> create_topics(std::set<std::string> names, instant deadline) = 0;
  // Waits until this node leads its partitions and has published them, but not for long: a log under recovery
  // does not block callers.
  virtual kj::Promise<void> all_ready() = 0;
  // Never given twice.
  virtual kj::Promise<result<producer_id>> new_producer_id() = 0;
};

} // namespace pessoa::kafka
