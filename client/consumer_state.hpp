// The state behind the handle of a consumer. Not installed.
#pragma once

#include "client/cluster_state.hpp"
#include "client/rpc/consumer_engine.hpp"
#include "client/rpc/group_engine.hpp"
#include "pessoa/consumer.hpp"

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace pessoa::client {

class hand_out;

struct consumer::state : std::enable_shared_from_this<consumer::state> {
  state(std::shared_ptr<cluster::state> c, std::shared_ptr<consumer_engine> e,
        std::shared_ptr<group_engine> g)
      : home(std::move(c)), core(std::move(e)), group(std::move(g)) {}
  ~state();
  void end();
  // False: `failure` says why a range-for loop has nothing to walk through.
  bool begin_loop();

  // -- in a group; the polling thread, between two batches ---
  // Takes up and gives up what the group decided, and commits what is due. Error: there is no way on in the group.
  result<void> tend();
  result<void> keep_alive();
  // Of these partitions, as far as poll() returned them and a loop has come.
  [[nodiscard]] std::vector<group_position> positions(const std::vector<topic_partition>& of) const;
  [[nodiscard]] std::vector<topic_partition> shared() const;
  // The first record of each partition that poll() returned and the program has not processed.
  using first_unread = std::map<topic_partition, int64_t>;
  [[nodiscard]] first_unread unread() const;
  [[nodiscard]] std::vector<group_position> positions(const std::vector<topic_partition>& of,
                                                      const first_unread& rest_of) const;

  // A batch was taken whole; `ends` says where each of its partitions went on. The records that the program
  // has not seen are read again, unless the program has said otherwise since.
  using places = std::map<topic_partition, std::optional<int64_t>>;
  void add_ends(const records& batch, places& ends) const;
  void read_again(const first_unread& unread, const places& ends) const;

  std::shared_ptr<cluster::state> home;
  std::shared_ptr<consumer_engine> core;
  std::shared_ptr<group_engine> group; // null: the program says what to read
  std::atomic<bool> stopped{false};
  std::optional<client::error> failure;
  std::weak_ptr<in_hand> in_loop; // what a range-for loop walks through
  hand_out* processing = nullptr; // what process() hands out

  std::deque<group_change> changes;             // of the group, not yet carried out
  std::deque<group_position> arriving;          // their offsets are still to be found
  std::map<topic_partition, topic_id> parts;    // that the group gave to this member
  std::map<topic_partition, int64_t> committed; // as far as this member has said
  std::set<topic_partition> begun;              // the group has no offset for them yet
  std::function<result<int64_t>(const topic_partition&)> beginning;
  instant next_commit{};
  consumer::backlog backlog;
  first_unread last_backlog; // at the last keep_alive()

private:
  result<void> apply_group_changes();
  // The first unprocessed records of partitions that the member gives up.
  first_unread release(const std::vector<topic_partition>& partitions);
  void forget(const std::vector<topic_partition>& partitions);
  std::optional<client::error> drop_recreated();
  result<void> take_up();
  void give_up(const group_change& change);
  void commit_if_due();
};

} // namespace pessoa::client
