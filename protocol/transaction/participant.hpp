// The part of a partition's leader, or of a group coordinator, that speaks with transaction coordinators: it asks for
// grants, decides which markers are new, acknowledges them, and asks about open transactions.
//
// Pure, for one leader epoch. Its owner keeps the transaction table and the held requests, and appends.
// Rules: docs/internals/protocols/transactions.md.
#pragma once

#include "protocol/partition/requests.hpp"
#include "schema/records/transaction_messages.hpp"
#include "schema/records/transaction_table.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace pessoa::protocol {

// A write that belongs to a transaction.
struct transactional_write {
  producer_id producer = no_producer;
  producer_epoch epoch{-1};
  bool adds = false;   // version 2: it adds its participant to the transaction
  int64_t granted = 0; // the number of its grant; 0: it has none
  peer::write_origin origin = {};
  std::string owner = {}; // of the topic, if it has one
};

class participant {
public:
  static constexpr duration wait_max = std::chrono::seconds{5};
  static constexpr duration inquiry_interval = std::chrono::seconds{5};
  static constexpr size_t open_max = 10'000;

  // A held request goes on: it is checked again with `granted`, or refused.
  struct released {
    request_id id = 0;
    int64_t granted = 0;
    std::optional<error> refusal = {};
  };
  // The owner appends the markers, then goes on with the requests.
  struct steps {
    std::vector<transaction_marker> markers = {};
    std::vector<released> requests = {};
    bool aborts_unknown = false; // the coordinator has lost the transaction that the last marker ends
  };

  participant(partition_key key, leader_epoch epoch, duration round_trip = {})
      : key_(key), epoch_(epoch), round_trip_(round_trip) {}

  // -- writes ---
  // Error: invalid_producer_epoch, if a marker or an open transaction has a higher one.
  static result<void> check_epoch(const transaction_table& table, const transactional_write& write);
  // After check_epoch() has refused it. If that epoch is the coordinator's newest, the coordinator has lost records.
  void report_outdated(const transactional_write& write);
  // True: it may be appended now. False: hold() it. Error: overloaded (too many open transactions).
  [[nodiscard]] result<bool> may_append(const transaction_table& table,
                                        const transactional_write& write) const;
  // The request comes back in the `steps` of a later call, at the latest at `deadline`.
  void hold(const transaction_table& table, request_id id, const transactional_write& write, instant deadline,
            instant now);
  [[nodiscard]] bool holds(producer_id producer) const { return held_.contains(producer); }
  std::vector<request_id> release_all();

  // -- coordinators ---
  steps receive(const peer::transaction_message& message, const transaction_table& table, instant now);
  // The owner's log is committed below `end`. Requires: the markers of all earlier steps are in `table`.
  void committed(const transaction_table& table, offset end);
  // Appended markers were undone. The coordinators send them again.
  void forget_markers() { unacknowledged_.clear(); }
  // A coordinator has changed: everything open is asked again.
  void ask_again(const transaction_table& table, instant now);
  // Their grant requests lack the metadata index.
  std::vector<peer::transaction_message> take_messages() { return std::exchange(outbox_, {}); }

  // -- time ---
  steps tick(const transaction_table& table, instant now);
  // Call it after every change of the table.
  void watch(const transaction_table& table, instant now);
  [[nodiscard]] std::optional<instant> next_deadline() const;

private:
  struct held_write {
    request_id id = 0;
    transactional_write write;
    instant deadline;
  };
  struct grant_wait {
    std::vector<held_write> writes; // the grant is asked for the first
    instant resend_at;
    duration backoff{};
  };

  void send(producer_id producer, peer::transaction_message::content what);
  void request_grant(const transaction_table& table, grant_wait& wait, instant now);
  [[nodiscard]] bool is_authorized(const transactional_write& write) const;
  void inquire(const transaction_table& table);
  void accept_markers(producer_id addressee, const std::vector<transaction_marker>& owed,
                      const transaction_table& table, steps& out);
  void accept_grant(producer_id producer, const peer::grant_answer& grant, const transaction_table& table,
                    instant now, steps& out);

  partition_key key_;
  leader_epoch epoch_;
  duration round_trip_; // between two sites
  std::map<producer_id, grant_wait> held_;
  std::map<producer_id, transactional_write> authorized_; // by the last grant, until the marker
  std::map<std::pair<producer_id, int64_t>, std::vector<transaction_marker>>
      unacknowledged_; // by addressee and last number
  std::optional<instant> next_inquiry_;
  std::vector<peer::transaction_message> outbox_;
};

} // namespace pessoa::protocol
