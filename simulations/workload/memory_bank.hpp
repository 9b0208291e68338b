// A database in memory, and a source that copies its commits in pieces. Each commit moves money between accounts, opens or closes
// some, and counts itself in a second table.
#pragma once

#include "services/connect/runtime/definition.hpp"
#include "simulations/world/world.hpp"

namespace pessoa::sim {

class memory_bank {
public:
  // The sum of the balances by branch.
  using totals = std::map<int64_t, int64_t>;

  memory_bank(world& of, int32_t partitions) : world_(of), partitions_(partitions) {}

  std::shared_ptr<const connect::definition> definition();
  // No more commits.
  void close() { is_closed_ = true; }
  // They count from 1.
  [[nodiscard]] int64_t last_commit() const { return std::ssize(totals_) - 1; }
  [[nodiscard]] const totals& totals_at(int64_t commit) const {
    return totals_.at(static_cast<size_t>(commit));
  }

private:
  class source;

  struct change {
    const char* table;
    int64_t id;
    std::optional<std::string> row;
    bool ends_commit = false;
  };

  void commit_due();
  void commit();
  void set_balance(int64_t account, std::optional<int64_t> balance);

  world& world_;
  int32_t partitions_;
  std::map<int64_t, int64_t> balances_;
  std::vector<change> log_;
  std::vector<totals> totals_{1}; // by commit
  world_time next_commit_at_ = 0;
  bool is_closed_ = false;
};

} // namespace pessoa::sim
