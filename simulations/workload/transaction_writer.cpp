#include "simulations/workload/transaction_writer.hpp"

namespace pessoa::sim {

namespace {

constexpr int64_t keys_per_partition = 6;

} // namespace

void transaction_writer::start() {
  auto& random = program_.of().random().workload;
  program_.after(around(random, options_.rival ? 6 * second : 100 * millisecond),
                 [this] { start_instance(); });
}

void transaction_writer::start_instance() {
  if (stopped_ && options_.rival) return static_cast<void>(finished_ = true);
  client_->start_instance([this] { go_on(); });
}

void transaction_writer::go_on() {
  auto& random = program_.of().random().workload;
  if (stopped_ && (options_.rival || (committed_after_stop_ && chance(random, 50))))
    return static_cast<void>(finished_ = true);
  // Without a pause, a transaction meets the markers of the one before.
  const auto pause = chance(random, 60) ? 0 : around(random, 300 * millisecond);
  program_.after(pause, [this, counts = chance(random, 35)] {
    if (!counts) return run(std::nullopt);
    client_->read_counter([this, at_least = history_.counter_of(options_.id)](int64_t value) {
      history_.read_counter(options_.id, value, at_least);
      run(value + 1);
    });
  });
}

planned_transaction& transaction_writer::plan(std::optional<int64_t> counter) {
  using ending = planned_transaction::ending;
  auto& random = program_.of().random().workload;
  auto& out = history_.add(options_.id);
  out.counter = counter;
  for (auto left = between(random, 1, 4); left > 0; --left) {
    // A transaction with a counter has a record that stays, which shows how it has ended.
    const auto draw = counter && out.records.empty() ? 0 : random.below(5);
    const auto& topic = draw < 2 ? kept_topic : draw < 4 ? compacted_transactions_topic : trimmed_topic;
    const auto partition = static_cast<int32_t>(between(random, 0, options_.partitions - 1));
    auto key = "key" + std::to_string(between(random, 1, keys_per_partition));
    history_.add_record(out, {topic, partition}, std::move(key),
                        static_cast<size_t>(between(random, 0, 600)));
  }
  const auto draw = random.below(100);
  out.ends = committed_after_stop_ || draw < 2 ? ending::abandon : draw < 27 ? ending::abort : ending::commit;
  if (chance(random, 15)) out.pause = around(random, 400 * millisecond);
  if (!stopped_ && chance(random, 1)) out.pause = options_.timeout + between(random, -500, 500) * millisecond;
  return out;
}

void transaction_writer::run(std::optional<int64_t> counter) {
  auto& planned = plan(counter);
  client_->run(planned, [this, &planned, after_stop = stopped_](bool usable) {
    has_committed_ = has_committed_ || planned.committed_because.has_value();
    if (committed_after_stop_) return static_cast<void>(finished_ = true);
    committed_after_stop_ = after_stop && planned.committed_because.has_value();
    usable ? go_on() : start();
  });
}

} // namespace pessoa::sim
