#include "bench/support/failover_witness.hpp"

#include "bench/support/processes.hpp"

#include <pessoa/consumer.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <stdexcept>

namespace pessoa::bench {

namespace {

template <class Result>
auto need(Result r, const char* doing) {
  if (!r) throw std::runtime_error(std::string{doing} + ": " + explain(r.error()));
  return std::move(r).value();
}

} // namespace

failover_witness::failover_witness(const client::cluster& cluster,
                                   std::unique_ptr<failover_producer> producer, std::string topic,
                                   int partitions, double interval_seconds)
    : cluster_(cluster), producer_(std::move(producer)), topic_(std::move(topic)),
      interval_(interval_seconds), partitions_(static_cast<size_t>(partitions)) {
  for (auto& p : partitions_)
    p.last = now_seconds();
  sender_ = std::thread{[this] { send_steadily(); }};
}

failover_witness::~failover_witness() {
  ending_ = true;
  if (sender_.joinable()) sender_.join();
  producer_ = nullptr; // no callback comes after it
}

void failover_witness::send_steadily() {
  auto next = std::chrono::steady_clock::now();
  auto step = std::chrono::duration_cast<std::chrono::steady_clock::duration>(
      std::chrono::duration<double>(interval_));
  std::string value;
  while (!ending_) {
    for (size_t i = 0; i < partitions_.size(); ++i) {
      auto partition = static_cast<int>(i);
      size_t number;
      {
        std::lock_guard held{guard_};
        number = partitions_[i].offsets.size();
        partitions_[i].offsets.push_back(-1);
      }
      value = std::to_string(number);
      value.resize(100, ' ');
      auto sent = producer_->send(
          partition, value, [this, partition, number, at = now_seconds()](const client::result<int64_t>& r) {
            answered(partition, number, at, r);
          });
      if (sent) continue;
      std::lock_guard held{guard_};
      partitions_[i].offsets.pop_back(); // this number is sent next time
      if (sent.error().code == client::ec::overloaded) continue;
      if (trouble_.empty()) trouble_ = explain(sent.error());
      changed_.notify_all();
      return;
    }
    next =
        std::max(next + step, std::chrono::steady_clock::now() - step); // what was missed is not made up for
    std::this_thread::sleep_until(next);
  }
}

void failover_witness::answered(int partition, size_t number, double sent,
                                const client::result<int64_t>& stored) {
  auto now = now_seconds();
  std::lock_guard held{guard_};
  auto& p = partitions_[static_cast<size_t>(partition)];
  if (!stored) {
    if (trouble_.empty() && !ending_) trouble_ = explain(stored.error());
    changed_.notify_all();
    return;
  }
  p.offsets[number] = stored.value();
  p.gap = std::max(p.gap, now - p.last);
  p.last = now;
  if (sent < blow_ || p.after_blow) return;
  p.after_blow = now;
  changed_.notify_all();
}

void failover_witness::mark_blow() {
  std::lock_guard held{guard_};
  blow_ = now_seconds();
  for (auto& p : partitions_)
    p.after_blow.reset();
}

std::optional<double> failover_witness::acknowledged_after_blow(int partition, double patience) {
  std::unique_lock held{guard_};
  auto& p = partitions_[static_cast<size_t>(partition)];
  changed_.wait_for(held, std::chrono::duration<double>(patience),
                    [&] { return p.after_blow || !trouble_.empty(); });
  return p.after_blow;
}

double failover_witness::longest_gap() {
  std::lock_guard held{guard_};
  double longest = 0;
  auto now = now_seconds();
  for (auto& p : partitions_) {
    longest = std::max({longest, p.gap, now - p.last});
    p.gap = 0;
    p.last = now;
  }
  return longest;
}

std::string failover_witness::trouble() const {
  std::lock_guard held{guard_};
  return trouble_;
}

verdict failover_witness::judge() {
  ending_ = true;
  sender_.join();
  // A record that failed is no loss, and was told before: only what was acknowledged counts.
  producer_->flush();
  producer_ = nullptr;

  verdict out;
  std::vector<std::vector<uint8_t>> seen; // how often, by partition and number
  for (auto& p : partitions_) {
    seen.emplace_back(p.offsets.size());
    out.sent += p.offsets.size();
    out.acknowledged += static_cast<uint64_t>(
        std::count_if(p.offsets.begin(), p.offsets.end(), [](auto o) { return o >= 0; }));
  }
  uint64_t in_place = 0;
  std::vector<size_t> newest(partitions_.size());
  auto reader = need(client::consumer::create(cluster_), "the reader cannot begin");
  need(reader.assign(topic_), "the reader does not find its topic");
  need(reader.seek_to_start(), "the reader cannot go to the start");
  for (const auto& record : reader.until_end()) {
    ++out.read;
    auto at = static_cast<size_t>(record.partition);
    auto text = record.value.value_or("");
    size_t number = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc{} || at >= seen.size()
        || number >= seen[at].size())
      throw std::runtime_error("a record at " + topic_ + "-" + std::to_string(record.partition) + " offset "
                               + std::to_string(record.offset) + " was never sent: '" + std::string{text}
                               + "'");
    if (seen[at][number]++ == 1) ++out.doubled;
    if (partitions_[at].offsets[number] == record.offset) ++in_place;
    if (number < newest[at]) ++out.disordered;
    newest[at] = std::max(newest[at], number);
  }
  if (reader.error()) throw std::runtime_error("cannot read everything back: " + explain(*reader.error()));
  out.lost = out.acknowledged - in_place;
  return out;
}

} // namespace pessoa::bench
