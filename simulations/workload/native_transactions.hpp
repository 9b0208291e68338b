// Transactions and committed reads through the engines of the C++ client.
#pragma once

#include "client/rpc/consumer_engine.hpp"
#include "client/rpc/transaction_engine.hpp"
#include "simulations/workload/transaction_writer.hpp"
#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

// The group's stable offset for counter_place; 0 if it has none. Asks until it is answered.
void read_stable_counter(client_process& in, const std::string& group,
                         const std::function<void(int64_t)>& take);

// Requires: the process has a "transactional.id", and has ended before this goes.
class native_transactions final : public transaction_client {
public:
  native_transactions(client_process& in, transaction_history& past) : process_(in), history_(past) {}
  ~native_transactions() override;

  void start_instance(std::function<void()> started) override;
  void read_counter(std::function<void(int64_t)> take) override;
  void run(planned_transaction& plan, next_step next) override;

private:
  void append(planned_transaction& plan, size_t index, const next_step& next);
  void finish(planned_transaction& plan, const next_step& next);
  void commit(planned_transaction& plan, const next_step& next);

  client_process& process_;
  transaction_history& history_;
  std::shared_ptr<client::producer_engine> records_;
  std::shared_ptr<client::transaction_engine> transactions_;
};

// Reads the three topics with read_committed. Requires: the process has ended before this goes.
class committed_reader {
public:
  committed_reader(client_process& in, transaction_history& past, int32_t partitions);
  committed_reader(const committed_reader&) = delete;
  committed_reader& operator=(const committed_reader&) = delete;
  ~committed_reader();

  // Follows the topics, and now and then reads a partition again from its start.
  void follow();
  // Waits until no transaction is open, then reads everything once. Fails the world if one is open at `deadline`.
  void read_to_end(world_time deadline, std::function<void()> done);
  [[nodiscard]] const std::map<std::pair<place, std::string>, int64_t>& newest() const { return newest_; }

private:
  void assign(size_t topic, const std::function<void()>& then);
  void await_stable(world_time deadline, const std::function<void()>& then);
  void poll();
  void take();

  client_process& process_;
  transaction_history& history_;
  int32_t partitions_;
  std::shared_ptr<client::consumer_engine> reader_;
  std::vector<std::pair<client::topic_partition, topic_id>> assigned_;
  std::map<client::topic_partition, int64_t> positions_, ends_;
  std::map<std::pair<place, std::string>, int64_t> newest_; // offsets of keys
  std::function<void()> done_;
};

} // namespace pessoa::sim
