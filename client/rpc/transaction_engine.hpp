// The transactions of one producer, one after the other, each under its own epoch. On the loop.
//
// Offsets are kept until the commit and then sent once: a delayed copy of an earlier request cannot move them back.
#pragma once

#include "client/rpc/producer_engine.hpp"
#include "client/rpc/transaction_calls.hpp"

namespace pessoa::client {

class transaction_engine final : public std::enable_shared_from_this<transaction_engine> {
public:
  using outcome = kj::Promise<result<bool>>;

  transaction_engine(std::shared_ptr<engine> cluster, std::shared_ptr<producer_engine> records)
      : cluster_(std::move(cluster)), records_(std::move(records)) {}

  // Fences earlier producers with this transactional id.
  outcome start();

  // The results and errors are those of pessoa/producer.hpp.
  outcome begin();
  // `still_valid` is asked at the commit; its error aborts the transaction.
  result<bool> add_offsets(const transaction_offsets& offsets,
                           std::function<result<void>()> still_valid = {});
  outcome commit();
  outcome abort();

  // The error of a record or an offset that made the last commit() abort.
  [[nodiscard]] const std::optional<error>& abort_cause() const { return abort_cause_; }
  [[nodiscard]] bool needs_abort() const {
    return !busy_ && (phase_ == phase::open || phase_ == phase::aborting);
  }

private:
  enum class phase {
    ready,
    open,
    committing, // the coordinator may have decided
    aborting,   // no commit was sent, and the coordinator has not confirmed the abort
  };
  struct group_offsets {
    std::string member;
    std::map<topic_partition, group_position> positions;
    std::function<result<void>()> still_valid;
  };

  [[nodiscard]] result<void> check_phase(std::initializer_list<phase> allowed) const;
  outcome exclusively(outcome call);
  kj::Promise<std::optional<error>> send_everything();
  void close(phase next);
  outcome send_commit();
  outcome send_abort();
  outcome commit_refused(const error& why);
  [[nodiscard]] const std::string& id() const { return records_->config().transactional_id; }

  std::shared_ptr<engine> cluster_;
  std::shared_ptr<producer_engine> records_;
  producer_identity identity_;
  phase phase_ = phase::ready;
  bool busy_ = false;
  std::map<std::string, group_offsets> offsets_;
  bool sent_offsets_ = false;
  uint32_t commits_sent_ = 0;
  std::optional<error> fatal_, abort_cause_;
};

} // namespace pessoa::client
