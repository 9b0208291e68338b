// The state of one transactional id, and its transitions: who may speak for it, which participants it has, and which
// markers a decision owes. Pure. When its record is written, and who waits for that, is up to the coordinator.
#pragma once

#include "protocol/transaction/requests.hpp"

#include <map>
#include <optional>
#include <set>

namespace pessoa::protocol {

class transaction_state {
public:
  static constexpr size_t unfinished_max = 4;
  static constexpr producer_epoch last_epoch{32766};

  struct decision {
    transaction_result result = transaction_result::aborted;
    bool raises_epoch = true;
    bool keeps_registered = false;
    bool new_instance = false;
    producer_id next_producer = no_producer; // required if needs_producer_id()
    bool skips_epochs = false; // the next transaction has the last epoch, so a new producer id follows it
  };

  // Of a loaded record, every registered participant counts as used.
  transaction_state(transaction_record record, instant now);

  // -- changes ---
  // Returns whether the participant was registered by this call.
  bool use(const partition_key& participant, metadata_index known_at, instant now);
  void begin(timestamp wall) { record_.started = record_.used = wall; }
  void use_old_protocol() { record_.old_protocol = true; }
  void decide(const decision& how, instant now);
  void drop_producer_id() { record_.current = {}; }
  void skip_numbers_up_to(int64_t number) { record_.number = number + 1; }
  void touch(timestamp wall) { record_.used = wall; }
  void set_timeout(int32_t timeout_ms) { record_.timeout_ms = timeout_ms; }
  // Returns whether a marker was owed.
  bool acknowledge(const partition_key& participant, int64_t number);

  // -- facts ---
  [[nodiscard]] const transaction_record& record() const { return record_; }
  [[nodiscard]] bool is_open() const { return record_.started != no_timestamp; }
  [[nodiscard]] bool is_used() const { return !used_.empty(); }
  [[nodiscard]] bool uses(const partition_key& participant) const { return used_.contains(participant); }
  [[nodiscard]] bool may_begin() const { return is_open() || record_.owed.size() < unfinished_max; }
  // For a decision that raises the epoch.
  [[nodiscard]] bool needs_producer_id() const {
    return record_.current.producer == no_producer || record_.current.epoch >= last_epoch;
  }
  [[nodiscard]] std::vector<transaction_marker> owed_to(const partition_key& participant) const;
  [[nodiscard]] std::set<partition_key> unacknowledged() const; // the participants that are owed a marker
  // Whether a marker with a number below `number` is owed to one of `participants`; nullopt: to any.
  [[nodiscard]] bool owes_below(int64_t number,
                                const std::optional<std::vector<partition_key>>& participants) const;
  // Why `from` may not speak for the open transaction: producer_fenced or unknown_producer.
  [[nodiscard]] error refusal_of(const producer_identity& from) const;
  [[nodiscard]] transaction_description describe(bool with_participants) const;

private:
  transaction_record record_;
  std::set<partition_key> used_;               // by the present transaction
  std::map<partition_key, instant> last_used_; // of all registered participants
};

} // namespace pessoa::protocol
