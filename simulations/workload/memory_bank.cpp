#include "simulations/workload/memory_bank.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr int64_t accounts_max = 60, branches = 20;
constexpr const char *accounts_table = "accounts", *commits_table = "commits";

} // namespace

class memory_bank::source final : public connect::source {
public:
  explicit source(memory_bank& of) : of_(of) {}
  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }
  [[nodiscard]] bool takes_snapshots() const override { return true; }

  connect::result<void> open(const connect::source_task& /*task*/,
                             const connect::positions& committed) override {
    next_ = committed.contains("next") ? std::stoul(committed.at("next")) : 0;
    return {};
  }

  connect::result<connect::source_batch> read(size_t /*bytes*/, std::chrono::milliseconds /*wait*/) override {
    of_.commit_due();
    connect::source_batch batch;
    for (const auto* table : {accounts_table, commits_table})
      batch.topics.push_back({table,
                              table == accounts_table ? of_.partitions_ : 1,
                              std::nullopt,
                              {{"cleanup.policy", "compact"},
                               {"segment.bytes", "16384"},
                               {"segment.ms", "200"},
                               {"min.cleanable.dirty.ratio", "0.01"},
                               {"delete.retention.ms", "1000"},
                               {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}});
    auto& random = of_.world_.random().workload;
    // The last changes are held back now and then, so that a commit ends in a later transaction.
    const auto& log = of_.log_;
    const auto held = !of_.is_closed_ && chance(random, 40) ? random.below(4) : 0;
    for (; next_ + held < log.size(); ++next_) {
      batch.add({log[next_].table, {.key = joined(log[next_].id), .value = log[next_].row}});
      batch.positions["next"] = std::to_string(next_ + 1);
    }
    batch.caught_up = true;
    batch.is_partial = next_ == 0 || !log[next_ - 1].ends_commit;
    return batch;
  }

private:
  memory_bank& of_;
  size_t next_ = 0;
};

std::shared_ptr<const connect::definition> memory_bank::definition() {
  return std::make_shared<connect::definition>(
      connect::definition{.name = "bank", .type = "source bank", .make_source = [this] {
                            return std::make_unique<source>(*this);
                          }});
}

void memory_bank::commit_due() {
  for (; (!is_closed_ || log_.empty()) && next_commit_at_ <= world_.now();
       next_commit_at_ += between(world_.random().workload, 20, 200) * millisecond)
    commit();
}

void memory_bank::set_balance(int64_t account, std::optional<int64_t> balance) {
  log_.push_back({accounts_table, account, std::nullopt});
  balances_.erase(account);
  if (!balance) return;
  balances_[account] = *balance;
  log_.back().row = joined(R"({"branch":)", account % branches, R"(,"balance":)", *balance, '}');
}

// Most accounts rest, so that a lost deletion is not mended by the next change.
void memory_bank::commit() {
  auto& random = world_.random().workload;
  if (balances_.empty()) set_balance(0, 1'000'000);
  const auto payer =
      std::next(balances_.begin(), static_cast<ptrdiff_t>(random.below(balances_.size())))->first;
  const auto payee = (payer + between(random, 1, accounts_max - 1)) % accounts_max;
  const bool closes = balances_.size() > 8 && chance(random, 60);
  const auto amount = closes ? balances_[payer] : between(random, 1, 100);
  set_balance(payer, closes ? std::nullopt : std::optional{balances_[payer] - amount});
  set_balance(payee, balances_[payee] + amount);
  auto& sums = totals_.emplace_back();
  for (const auto& [account, balance] : balances_)
    sums[account % branches] += balance;
  log_.push_back({commits_table, 0, joined(R"({"n":)", last_commit(), '}'), true});
}

} // namespace pessoa::sim
