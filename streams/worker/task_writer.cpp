#include "streams/worker/task_writer.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr duration buffer_pause = std::chrono::milliseconds{1};

client::client_config with_id(client::client_config config, const std::string& transactional_id) {
  config.transactional_id = transactional_id;
  return config;
}

error refused_result(const error& why, const std::string& cause, const std::string& topic) {
  return with_remedy(
      why.code, cause + ": its result cannot be written to topic " + topic + ": " + why.message,
      why.code == ec::message_too_large
          ? "make the result smaller, or raise max.request.size and the topic's max.message.bytes"
          : why.hint);
}

} // namespace

task_writer::task_writer(cluster_access& cluster, const std::string& transactional_id)
    : cluster_(cluster),
      records_(cluster.core(), std::make_shared<client::producer_engine>(
                                   cluster.core(), with_id(cluster.config(), transactional_id))),
      transactions_(std::make_shared<client::transaction_engine>(cluster.core(), records_.shared())) {}

pending<bool> task_writer::fence() {
  return cluster_.call<bool>(
      [transactions = transactions_](client::engine&) { return transactions->start(); });
}

result<size_t> task_writer::append(const commit_batch& batch, size_t from,
                                   const std::shared_ptr<changelog_ends>& ends,
                                   const std::function<std::string(origin)>& describe) {
  const auto& begins = batch.changelog_begins;
  std::vector<client::header_ref> headers;
  for (; from < batch.records.size(); ++from) {
    client::delivery_callback on_stored;
    if (const auto next = std::ranges::upper_bound(begins, from); next != begins.begin() && *next == from + 1)
      on_stored = [ends, store = static_cast<size_t>(next - begins.begin() - 1)](
                      const result<client::delivery>& stored) {
        if (stored) (*ends)[store] = stored->offset + 1;
      };
    const auto& to = batch.records.address_of(from);
    const auto taken = records_->append(*to.topic, batch.records.record(from, headers), std::move(on_stored));
    if (taken) continue;
    if (taken.error().code == ec::overloaded) break;
    const auto why = records_->transaction_failure().value_or(taken.error());
    return is_permanent(why) ? refused_result(why, describe(to.cause), *to.topic) : why;
  }
  return from;
}

routine<std::vector<int64_t>> task_writer::commit(const commit_batch& batch,
                                                  client::transaction_offsets offsets,
                                                  std::function<std::string(origin)> describe) {
  PESSOA_AWAIT_CHECK(
      cluster_.call<bool>([transactions = transactions_](client::engine&) { return transactions->begin(); }));
  const auto ends = std::make_shared<changelog_ends>(batch.changelog_begins.size() - 1);
  for (auto& end : *ends)
    end = -1;
  for (size_t next = 0; next < batch.records.size();) {
    const auto appended = append(batch, next, ends, describe);
    if (!appended) {
      // Readers of the records that were sent need not wait for the transaction's timeout.
      PESSOA_AWAIT([[maybe_unused]] const auto aborted,
                   cluster_.call<bool>(
                       [transactions = transactions_](client::engine&) { return transactions->abort(); }));
      co_return appended.error();
    }
    next = *appended;
    if (next < batch.records.size()) PESSOA_AWAIT_CHECK(cluster_.yield(buffer_pause));
  }
  auto end_transaction = [transactions = transactions_,
                          offsets](client::engine&) -> kj::Promise<result<bool>> {
    if (auto added = transactions->add_offsets(offsets); !added) return added;
    return transactions->commit().then([transactions](result<bool> done) {
      const auto& cause = transactions->abort_cause();
      return !done && cause && is_permanent(*cause) ? *cause : done;
    });
  };
  PESSOA_AWAIT_CHECK(cluster_.call<bool>(end_transaction));
  co_return std::vector<int64_t>(ends->begin(), ends->end());
}

} // namespace pessoa::streams
