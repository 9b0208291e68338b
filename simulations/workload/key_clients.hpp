// Clients of a topic with index.keys. They look a few keys up and append to them under conditions, beside a plain and a transactional
// writer of the same keys. Seeds draw whether the topic is compacted, and whether it gets its index only later.
#pragma once

#include "client/rpc/key_calls.hpp"
#include "client/rpc/transaction_engine.hpp"
#include "simulations/workload/key_operations.hpp"
#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

class key_clients {
public:
  static constexpr const char* topic = "accounts";
  using process_maker =
      std::function<client_process&(const std::string& name, std::map<std::string, std::string> settings)>;

  explicit key_clients(world& of);

  // Removes the drawn settings that an index or its clients cannot have, and makes compaction come soon.
  static void suit_index(std::map<std::string, std::string>& settings, bool is_compacted);
  // Changes the settings that were drawn for the topic.
  void adjust_topic(std::map<std::string, std::string>& settings) const;
  void start(int32_t clients, const process_maker& add_process);
  // Each client then reads every key once more.
  void stop() { stopped_ = true; }
  [[nodiscard]] std::optional<std::string> open() const;
  // Judges all keys. Requires: the processes have ended, and are not destroyed yet.
  void end();
  [[nodiscard]] uint64_t acknowledged() const { return acknowledged_; }

private:
  struct reader {
    client_process* in;
    std::shared_ptr<client::key_calls> calls = nullptr;
    size_t last_reads = 0;
  };
  struct writer {
    client_process* in = nullptr;
    std::shared_ptr<client::producer_engine> records = nullptr;
    std::shared_ptr<client::transaction_engine> transactions = nullptr;
    bool is_done = false;
  };
  using writes = std::vector<key_operations::write*>;

  [[nodiscard]] random_source& random() const { return world_.random().workload; }
  [[nodiscard]] std::string draw_key() const;
  std::optional<std::string> draw_value();
  void later(client_process& in, std::function<void()> work) const;

  void turn_index_on(client_process& in);
  void open_topic(reader& who);
  void go_on(reader& who);
  void get(reader& who, const std::string& key);
  void append(reader& who, const std::string& key, int64_t expected);
  void read_history(reader& who, const std::string& key);

  void start_writer(writer& who);
  void write(writer& who);
  key_operations::write* send(writer& who, const std::function<void()>& done);
  void end_transaction(writer& who, const writes& sent);

  world& world_;
  const bool is_compacted_, is_indexed_later_;
  bool is_evicted_ =
      false; // a full disk has evicted records before the index was turned on, so it is refused
  std::map<std::string, key_operations> keys_;
  std::deque<reader> readers_;
  writer plain_, transactional_;
  int64_t moment_ = 0;
  uint64_t acknowledged_ = 0;
  bool stopped_ = false;
};

} // namespace pessoa::sim
