// A worker's producers: one for single writes, and one for transactions.
#pragma once

#include "client/rpc/transaction_engine.hpp"
#include "client/worker/cluster_access.hpp"

namespace pessoa::client {

// The pause after an append() that found no room.
inline constexpr duration buffer_pause = std::chrono::milliseconds{1};

// Borrows from `of`, and from `headers`.
record_ref borrow(const record& of, std::vector<header_ref>& headers);

// Writes in order and at least once.
class record_writer {
public:
  explicit record_writer(cluster_access& cluster);

  // Ends when all are stored. Several writes may be under way.
  routine<void> write(std::string topic, std::vector<record> all);

private:
  cluster_access& cluster_;
  attached<producer_engine> producer_;
};

// After any error but a record's refusal by append(), it must be replaced.
class transaction_writer {
public:
  transaction_writer(cluster_access& cluster, const std::string& transactional_id);

  // As in producer_engine.
  void pass_on_due_times() { producer_->pass_on_due_times(); }
  // Fences former writers of this id, and ends their open transaction.
  pending<bool> fence();
  pending<bool> begin();
  // False: there is no room yet.
  result<bool> append(std::string_view topic, const record_ref& added, delivery_callback on_stored = {});
  // Ends when the records so far are answered, or one has failed.
  routine<void> flush();
  // If a record was refused for good, the error is that refusal.
  pending<bool> commit(const transaction_offsets& offsets);
  pending<bool> abort();

private:
  cluster_access& cluster_;
  attached<producer_engine> producer_;
  std::shared_ptr<transaction_engine> transactions_;
};

} // namespace pessoa::client
