// The front of a node: the only way from a protocol's handlers to the cluster. It knows the caller.
//
// The non-virtual functions hold the rules that all protocols share: they validate, guard internal topics, and log who
// changes what. node/front.hpp implements the virtual ones with messages to actors.
//
// One per connection, on the connection's loop: every promise resolves there. A request is sent before the function
// returns, so two calls in a row reach a partition in this order. No promise rejects for an outcome; errors are values.
// Dropping a promise ends the wait and undoes nothing.
#pragma once

#include "actors/client_requests.hpp"
#include "actors/events.hpp"
#include "actors/leader_offsets.hpp"
#include "actors/lost_offsets.hpp"
#include "actors/routing.hpp"
#include "api/access.hpp"
#include "api/health.hpp"
#include "api/operator_requests.hpp"
#include "api/produce_request.hpp"
#include "api/quota_meter.hpp"
#include "api/security_services.hpp"
#include "protocol/group/requests.hpp"
#include "protocol/metadata/topic_rules.hpp"
#include "protocol/queue/requests.hpp"
#include "protocol/transaction/requests.hpp"
#include "schema/batch/record_page.hpp"
#include "schema/records/compaction_progress.hpp"
#include "schema/seams/io_loop.hpp"
#include "schema/seams/log_sink.hpp"

#include <kj/async.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace pessoa::actors {
struct bucket_command;
struct bucket_outcome;
} // namespace pessoa::actors

namespace pessoa::api {

// The longest time for which a caller may have a request held.
inline constexpr uint32_t wait_ms_max = 600'000;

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

struct admission {
  bool accepted = false;     // the batch is valid; its partition may still refuse it
  int32_t wrong_record = -1; // the index of the record that made it invalid
};

struct fetched_records {
  record_page page;
  offset high_watermark{0}, log_start{0};
  std::shared_ptr<void> charge; // the page's share of the memory for replies
  offset last_stable{0};
  bool downloading = false; // as in actors::fetched
  purge_marks purged = {};
  offset cleaned_by_all{0};
};

class front {
public:
  explicit front(caller who) : who_(std::move(who)) {}
  virtual ~front() noexcept(false) = default;

  [[nodiscard]] const caller& who() const { return who_; }
  // A client names itself only after it has connected.
  void identify(client_protocol protocol, std::string client_id);

  // -- access. Every decision for a caller is made here. produce(), ask_group(), ask_transaction(), change_access(), the fetches, create_topic() and delete_topic()
  //    ask by themselves; each protocol has a table for its other requests ---
  // Null on an open cluster.
  [[nodiscard]] virtual security_services* security() const { return nullptr; }
  // After the proof of a password, or of a token that has an expiry. Error: denied, if the connection has logged in as another user.
  result<void> authenticate(const std::string& user, const std::string& credential,
                            std::optional<timestamp> expiry);
  // On a permissive cluster callers pass without login and rights, and that is recorded. Only change_access() always needs both.
  [[nodiscard]] bool is_permissive() const { return security() != nullptr && !security()->is_enforcing(); }
  // Errors: denied, before a required login and after the user's deletion or a new password; disconnected, when its token has expired.
  [[nodiscard]] result<void> check_login() const;
  [[nodiscard]] bool has_login() const { return check_login().ok(); }
  // As check_login(), for a request that needs it, which the audit log may have to show.
  result<void> admit_request();
  void audit(const audit_event& event) const;
  // Errors of these four: topic_denied, group_denied, transactional_id_denied; denied, for the cluster.
  result<void> permit(access_operation operation, resource_kind kind,
                      std::string_view name = cluster_resource) const;
  // Error also: unknown_topic_id.
  result<void> permit(access_operation operation, const topic_id& topic) const;
  result<void> permit_some(access_operation operation, resource_kind kind) const;
  result<void> permit_all(access_operation operation, resource_kind kind) const;
  // For listings: a denial is not logged.
  [[nodiscard]] bool may(access_operation operation, resource_kind kind,
                         std::string_view name = cluster_resource) const;
  // Describe on the cluster shows all groups.
  void hide_groups(protocol::groups_listed& listed) const;
  // Of the cluster, or of the topic. Error: topic_denied.
  result<void> permit_creation(std::string_view topic) const;
  result<void> permit_deletion(std::string_view topic) const;
  result<void> permit_producer_id() const;
  // The topic; and for a batch with the transactional bit, its transactional id.
  result<void> permit_batch(const produce_request& request) const;
  // Only its coordinator knows the transactional id of a producer id, and checks this client's right to it. A caller
  // that may do everything is taken at its word that it relays the write for another.
  [[nodiscard]] peer::write_origin origin(peer::write_origin relayed_for = {}) const;
  // Errors: denied (on an open cluster for all but quotas), and those of protocol::access_state::check().
  result<void> permit_access_change(const access_changed& change) const;
  kj::Promise<result<controller_outcome>> change_access(access_changed change);

  // -- quotas. Each protocol charges the bytes that its client sends and gets, and pauses it in its own way ---
  // Returns the pause, which is at most quota_pause_max.
  duration charge(quota_kind kind, size_t amount);
  // Error: overloaded, if the debt is longer.
  result<void> check_quota(quota_kind kind, duration debt_max);
  // Units a second; nullopt: the caller has no such quota.
  std::optional<double> quota_rate(quota_kind kind);
  // Of `bytes`, what each of so many reads may bring at once.
  size_t read_allowance(size_t bytes, size_t readers = 1);

  // -- facts, at once ---
  // Topics, leaders, nodes as this node knows them now. Keep it for as long as you look at it.
  [[nodiscard]] virtual std::shared_ptr<const actors::routing_snapshot> routes() const = 0;
  [[nodiscard]] virtual node_view view() const = 0;
  // For the log and the health of this node.
  virtual void note(const actors::notice& /*what*/, duration /*lasts*/) const {}
  // The cluster has a bucket, or this node was started with one.
  [[nodiscard]] bool has_bucket() const;
  [[nodiscard]] virtual const clock& time() const = 0;
  [[nodiscard]] instant deadline_in(uint32_t ms) const; // at most wait_ms_max
  [[nodiscard]] virtual node_id self() const = 0;
  // Whether a topic is created when a producer first asks for it.
  [[nodiscard]] virtual bool auto_create() const = 0;
  // Of a topic that is created without a number.
  [[nodiscard]] virtual int32_t default_partitions() const = 0;
  // Of a topic that is created without retention.ms; -1: none.
  [[nodiscard]] virtual int64_t default_retention_ms() const = 0;
  // The partitions of the topic for consumer groups, when it is created.
  [[nodiscard]] virtual int32_t offsets_partitions() const = 0;
  [[nodiscard]] virtual data_place data() const = 0;
  // A place for so many bytes in the node's memory for answers; null when it is full.
  [[nodiscard]] virtual std::shared_ptr<void> reserve_reply(size_t bytes) = 0;
  // Whether so much of that memory is free that answers may be larger, and be read ahead.
  [[nodiscard]] virtual bool has_spare_reply_memory() const { return false; }
  [[nodiscard]] virtual log_sink& log() const = 0;
  // The node's recent events. Their sequence numbers start again with each process().
  [[nodiscard]] virtual actors::event_log& events() const = 0;
  [[nodiscard]] virtual uint64_t process() const = 0;
  // The connection's: it outlives every actor that may hold a reply.
  [[nodiscard]] virtual io_loop& loop() const = 0;
  kj::Promise<void> after(duration span);

  // -- failures of other nodes. The defaults are those of a node without peers ---
  // When the links to other nodes broke, of those that do not stand again.
  [[nodiscard]] virtual std::map<node_id, instant> broken_links() const { return {}; }
  // The newest record of the metadata log that has reached this node, applied or not.
  [[nodiscard]] virtual metadata_index metadata_received() const { return routes()->index; }
  // Notes that this client has asked for something that this node cannot do while it is cut off. Returns whether it
  // had done so before on this connection.
  virtual bool note_cut_off_request() { return false; }
  // For the next request for metadata: none unless such a request was noted, and the node is still cut off. So a
  // client that finds no other node and connects again can read what is committed here.
  virtual redirect take_redirect() { return redirect::none; }
  // Resolves, with the error for the client, once this node is without a controller. Never at once.
  virtual kj::Promise<error> when_isolated() { return kj::NEVER_DONE; }

  // -- one partition. All may answer unknown_topic_id, unknown_partition, not_leader, leader_not_available,
  //    storage_failed. `reply` of a command is set here ---
  // Every outcome goes to `reply`: on any thread, perhaps before this returns. Errors also: denied (an internal
  // topic), and those of make_produce_command.
  admission produce(produce_request request, actors::responder_ptr<protocol::produced> reply);
  // The same with a promise, which costs more.
  kj::Promise<result<protocol::produced>> produce(produce_request request);
  // Appends batches from a backup at their own offsets; those that are there already are skipped. Returns the end of the last,
  // once all are committed. Requires: they have passed split_stored_batches() and prepare_for_restore(). Errors also: denied
  // (the topic is not being restored), offset_out_of_range (a hole), invalid_record (the log has another batch there).
  kj::Promise<result<offset>> restore_batches(const partition_key& to, byte_view batches,
                                              std::shared_ptr<void> charge, instant deadline);
  // Dropping it abandons a parked fetch.
  virtual kj::Promise<result<actors::fetched>> fetch(const topic_id& topic, partition_id partition,
                                                     std::shared_ptr<actors::fetch_command> command) = 0;
  // The offsets that a fetch would get now, without asking the partition. nullopt: it has to ask, and may get an error.
  [[nodiscard]] virtual std::optional<actors::readable_offsets>
  readable_offsets(const partition_key& /*key*/) const {
    return std::nullopt;
  }
  // A fetch whose batches are decoded on a storage thread. Errors also: those of read_record_page.
  virtual kj::Promise<result<fetched_records>> fetch_records(const topic_id& topic, partition_id partition,
                                                             std::shared_ptr<actors::fetch_command> command,
                                                             const page_limits& limits) = 0;
  virtual kj::Promise<result<actors::offset_answer>>
  find_offset(const topic_id& topic, partition_id partition, std::shared_ptr<actors::offset_query> query) = 0;
  // Where an epoch of the partition ended (protocol/partition/epoch_rules.hpp).
  virtual kj::Promise<result<protocol::epoch_end>>
  find_epoch_end(const topic_id& topic, partition_id partition,
                 std::shared_ptr<actors::epoch_query> query) = 0;
  // Records before `before` are gone for readers; -1 means all that can be read. Returns the new log start.
  // Errors also: offset_out_of_range, denied (an internal topic).
  kj::Promise<result<offset>> delete_records(const topic_id& topic, partition_id partition, offset before);

  // Of a partition that this node leads. `confirmed`: see actors::status_query.
  virtual kj::Promise<result<actors::partition_status>> status(const actors::partition_route& route,
                                                               bool confirmed) = 0;
  // Of the replica that this node has, leading or not, with the times of the batches that have the offsets `unread`.
  // Requires: it has one (`hosted`).
  virtual kj::Promise<result<actors::partition_status>> copy_status(const actors::partition_route& route,
                                                                    std::vector<offset> unread) = 0;
  // Reads this node's replica, and hashes [from, end). Errors: not_found, and the failure of the replica.
  virtual kj::Promise<result<actors::verified_log>> verify_replica(const partition_key& key, offset from,
                                                                   offset end) = 0;
  // For api::accept_loss(), which has checked the caller's right. `name` is the partition's, for the log.
  kj::Promise<result<std::vector<actors::lost_offsets>>>
  accept_loss(const partition_key& key, const partition_origin& in_bucket, const std::string& name);

  // -- the index (front_index.cpp) ---
  // Before lookups and conditional appends. After index.keys was turned on, it has all partitions check their older records, and
  // stores the verdict. Errors: topic_denied, unknown_topic_id, invalid_config (no index.keys, or a key in the wrong partition),
  // overloaded (the check is not over).
  kj::Promise<result<void>> prepare_lookups(const topic_id& topic);
  // Of a partition that this node leads. Requires: prepare_lookups(). Errors: those of one partition, and overloaded.
  kj::Promise<result<index_answer>> look_up(const partition_key& key, index_request what, instant deadline);
  // From the partition's leader, wherever it is. Errors: as partition_bounds().
  kj::Promise<result<job_counts_by_time>> count_waiting_jobs(const partition_key& key,
                                                             const count_jobs& what);

  // -- consumer groups ---
  // Asks the coordinator of this group, if it is here. A member that joins gets the caller's client id and host.
  // Errors: not_leader (it is elsewhere), overloaded (it is still reading what was committed), disconnected (the group
  // has had another coordinator since a member spoke on this connection: its later requests on this connection are
  // outdated, and the connection has to end).
  kj::Promise<result<protocol::group_answer>> ask_group(const std::string& group,
                                                        protocol::group_request request);
  // A front for one native member of a group, whose requests overtake those of every earlier membership.
  [[nodiscard]] virtual std::unique_ptr<front> for_member(caller member) const = 0;
  // Makes the member that uses this front a native one. `on_rebalance` is called on any thread.
  virtual void host_native_member(std::function<void()> on_rebalance) = 0;
  // Ends the member actors before the connection ends.
  virtual void end_members() = 0;
  // The number of member actors on this node, over all connections.
  [[nodiscard]] virtual std::map<std::string, size_t> members_by_group() const = 0;
  // The groups in one partition of the offsets topic. Errors: unknown_partition, not_leader, overloaded.
  virtual kj::Promise<result<protocol::groups_listed>> groups_of(partition_id partition) = 0;
  // All groups that this node coordinates. Errors: overloaded.
  kj::Promise<result<protocol::groups_listed>> list_groups();
  // Creates the offsets topic or the transactions topic unless it exists. Error also: unsupported_version.
  kj::Promise<result<void>> ensure_internal_topic(std::string_view name);

  // -- queues (front_queues.cpp). Their members and administrators use ask_group(). Errors of all: unsupported_version
  //    (a node is not upgraded yet), and denials ---
  // Asks the queue's dispatcher on this node. `may_read` and `reserve` are set here.
  kj::Promise<result<protocol::worker_answer>> ask_dispatcher(const std::string& queue,
                                                              protocol::worker_request request);
  // These two go to the queue's coordinator, wherever it is. Errors also: timed_out; invalid_config, for a change.
  kj::Promise<result<peer::queue_configured>> queue_settings(const std::string& queue);
  kj::Promise<result<void>> configure_queue(const std::string& queue, peer::configure_queue change);
  // From the partition's leader, wherever it is. Errors also: not_leader, timed_out.
  kj::Promise<result<peer::partition_bounds>> partition_bounds(const partition_key& key);

  // -- transactions ---
  // Asks the coordinator of the request's transactional id, if it is here. Errors: not_leader, and those of
  // protocol::transaction_coordinator::handle. Requires: the request names an id.
  kj::Promise<result<protocol::transaction_answer>> ask_transaction(protocol::transaction_request request);
  // The ids in one partition of the transactions topic. Errors: not_leader, overloaded.
  kj::Promise<result<protocol::transaction_answer>> transactions_of(partition_id partition) {
    return send_to_transactions(partition, protocol::list_transactions{});
  }
  // The producers and open transactions of a partition that this node leads.
  virtual kj::Promise<result<std::shared_ptr<const producer_table>>> producers(const partition_key& key) = 0;
  // Asks the producer's coordinator to abort what is open in that partition. There is no answer.
  kj::Promise<result<void>> request_abort(const partition_key& key, const producer_identity& producer);

  // -- the cut of a backup (front_backup.cpp). Each asks for its rights ---
  // Errors: those of protocol::change_hold(). Needs alter on the cluster, as the next two do.
  kj::Promise<result<controller_outcome>> change_hold(change_hold_request request);
  // pause_commits or resume_commits, for one partition of the transactions topic. Errors also: not_leader.
  kj::Promise<result<protocol::transaction_answer>> change_pause(partition_id partition,
                                                                 protocol::transaction_request request);
  // Of one partition of the offsets topic, without hidden topics. Errors: as groups_of(), and group_denied.
  kj::Promise<result<protocol::offsets_listed>> list_offsets(partition_id partition, std::string from);
  // Of a partition that this node leads. Its leader knows every hold that routes() knows.
  kj::Promise<result<protocol::partition_cut>> cut_partition(const partition_key& key);

  // Ends a restore from the bucket (api/bucket_restore.hpp). Errors: those of protocol::adopt_archive().
  kj::Promise<result<controller_outcome>> adopt_archive(const adopt_archive_request& request);

  // -- the cluster ---
  // Decided by the controller and applied on this node. Errors: the controller's; unknown_result when it was, or may have
  // been, decided and is not applied here.
  kj::Promise<result<controller_outcome>> create_topic(create_topic_request request);
  kj::Promise<result<controller_outcome>> alter_topic(alter_topic_request request);
  kj::Promise<result<controller_outcome>> delete_topic(std::string name);
  kj::Promise<result<controller_outcome>> delete_topic(topic_id id);
  // Unless the request replaces, the caller becomes the owner.
  kj::Promise<result<controller_outcome>> publish_columns(publish_columns_request request);
  // A writer that names itself as the owner shows one of its transactional ids. Errors: those of protocol::change_ownership().
  kj::Promise<result<controller_outcome>> change_ownership(change_ownership_request request,
                                                           const std::string& transactional_id);
  // Stores a request for all that is committed now. Errors: those of protocol::request_compaction(), and leader_not_available.
  kj::Promise<result<controller_outcome>> request_compaction(const topic_id& id);
  // Of this node's files. For api::gather_compaction_progress(), which has checked the caller's right.
  virtual kj::Promise<result<compaction_progress>> local_compaction_progress(const topic_id& topic) = 0;
  // Error also: not_found (there is nothing to acknowledge).
  kj::Promise<result<controller_outcome>> acknowledge_recovery();
  // Error also: unsupported_version, with the nodes to upgrade.
  kj::Promise<result<controller_outcome>> operate(operator_request request);
  // A survey needs describe on the cluster, the others alter. `reply` is set here. Error also: not_found (no --bucket).
  kj::Promise<result<actors::bucket_outcome>> command_bucket(actors::bucket_command command);
  // Creates the topics with the cluster's defaults, one after the other, and waits until this node leads them
  // as far as it should. A topic that exists already is no error. Topics that are not reached by the deadline
  // are not created, and get an error.
  kj::Promise<creation_errors> create_topics(std::set<std::string> names, instant deadline);
  // Waits until this node leads its partitions and has published them, but not for long: a log under recovery
  // does not block callers.
  virtual kj::Promise<void> all_ready() = 0;
  // When this node has applied `index`. Errors: timed_out, shutting_down.
  // A request waits for this node to lead the partition, so its role goes before those of idle partitions.
  virtual void want_replica(const partition_key& /*key*/) {}
  virtual kj::Promise<result<metadata_index>> applied(metadata_index index, uint32_t timeout_ms) = 0;
  // Never given twice.
  virtual kj::Promise<result<producer_id>> new_producer_id() = 0;

private:
  // Null: quotas do not hold.
  [[nodiscard]] virtual quota_buckets* buckets() const { return nullptr; }
  // Of partitions that are created or deleted. Error: overloaded.
  result<void> charge_mutations(int64_t partitions);
  // By the rules, also on a permissive cluster.
  [[nodiscard]] bool has_right(access_operation operation, resource_kind kind,
                               std::string_view name = cluster_resource) const;
  // Records the denial, and returns it unless the cluster is permissive.
  result<void> deny(access_guard::verdict& verdict, access_operation operation, resource_kind kind,
                    const std::string& what) const;
  // Adds the letters that the seek needs. While some are being written, it waits for a few attempts.
  kj::Promise<result<protocol::group_answer>> send_seek(const protocol::share_request& request,
                                                        int attempts = 10);
  // Repeats the call while the coordinator moves.
  kj::Promise<result<peer::queue_configured>> call_queue_coordinator(const peer::queue_call& call,
                                                                     instant deadline);

  kj::Promise<result<void>> check_older_keys(const actors::topic_route& topic);
  // Error: invalid_config, if the change turns an index on, and records of the topic are only in the bucket.
  kj::Promise<result<void>> check_can_be_indexed(const alter_topic_request& request);
  // Errors: invalid_partitions, if the change adds partitions to a compacted topic with records; leader_not_available.
  kj::Promise<result<void>> check_can_grow(const alter_topic_request& request,
                                           std::optional<instant> deadline = {});
  // The partition_bounds of each partition, from its leader.
  kj::Promise<kj::Array<result<peer::queue_answer>>> find_all_bounds(const actors::topic_route& topic,
                                                                     bool confirmed = false);
  kj::Promise<result<controller_outcome>> send_alteration(alter_topic_request request);

  // -- delivery of requests that have passed the rules ---
  virtual void send_batch(const actors::routing_snapshot& routes, const actors::topic_route& topic,
                          partition_id partition, std::shared_ptr<actors::produce_command> command) = 0;
  // Answers with `why` once the followers confirm that this node leads the partition, and otherwise with the leader's error.
  virtual void refuse_as_leader(const actors::topic_route& /*topic*/, partition_id /*partition*/,
                                const error& why, const actors::responder_ptr<protocol::produced>& reply) {
    reply->answer(why);
  }
  virtual kj::Promise<result<index_answer>> send_index_query(const partition_key& key, index_request what,
                                                             instant deadline) = 0;
  virtual kj::Promise<result<offset>> send_deletion(const topic_id& topic, partition_id partition,
                                                    offset before) = 0;
  virtual kj::Promise<result<protocol::group_answer>> send_to_group(const std::string& group,
                                                                    protocol::group_request request) = 0;
  virtual kj::Promise<result<protocol::transaction_answer>>
  send_to_transactions(partition_id partition, protocol::transaction_request request) = 0;
  // For a request about all groups in one partition of the offsets topic.
  virtual kj::Promise<result<protocol::group_answer>> send_to_groups(partition_id partition,
                                                                     protocol::group_request request) = 0;
  virtual kj::Promise<result<actors::partition_status>> send_cut_query(const partition_key& key) = 0;
  virtual kj::Promise<result<protocol::worker_answer>>
  send_to_dispatcher(const std::string& queue, protocol::worker_request request) = 0;
  virtual kj::Promise<result<peer::queue_answer>> send_queue_call(peer::queue_call call) = 0;
  virtual kj::Promise<result<std::vector<actors::lost_offsets>>>
  send_loss_acceptance(const partition_key& key, const partition_origin& in_bucket) = 0;
  virtual void send_abort(const partition_key& key, const producer_identity& producer) = 0;
  virtual kj::Promise<result<controller_outcome>> send_to_controller(controller_request request) = 0;
  // False: this node has no bucket.
  virtual bool send_to_bucket(const std::shared_ptr<actors::bucket_command>& /*command*/) { return false; }

  // Writes "CALLER ACTION" to the log and the audit log, when it is called. The change may be answered once the promise
  // resolves. Error: unknown_result, if the audit log lacks the line.
  [[nodiscard]] std::function<kj::Promise<result<void>>()> change_logger(const std::string& action);
  // Logs it once `done` has succeeded.
  template <class T>
  kj::Promise<result<T>> logged(const std::string& action, kj::Promise<result<T>> done);

  caller who_;
  mutable access_guard access_;
  quota_meter quotas_;
  std::optional<instant> login_audited_at_;
};

error no_security();
error no_topic_with_id(const topic_id& id);
error still_restoring(const actors::topic_route& topic);

} // namespace pessoa::api
