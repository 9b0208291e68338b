#include "bench/commits/steady_load.hpp"

#include "bench/commits/checked.hpp"
#include "bench/support/percentile.hpp"

#include <array>
#include <chrono>
#include <poll.h>

namespace pessoa::bench {

namespace {

using namespace std::chrono_literals;
using std::chrono::nanoseconds;
using std::chrono::steady_clock;

constexpr auto silence_max = 30s;

class load_run {
public:
  load_run(load_client& client, const load_options& options)
      : client_(client), options_(options), interval_(std::llround(1e9 / options.rate)) {
    due_.reserve(static_cast<size_t>(options.records));
    result_.latencies_ms.reserve(due_.capacity());
  }

  load_result run() {
    while (sent_ < options_.records || awaits_server()) {
      const auto now = steady_clock::now();
      for (; has_next_record() && next_due_ <= now; next_due_ += interval_)
        due_.push_back(next_due_);
      if (!in_flight_ && sent_ < std::ssize(due_)) produce();
      // Like an application, it wakes for each record, also while a request is in flight.
      receive(has_next_record() ? std::max(0ns, next_due_ - steady_clock::now()) : 1s);
    }
    return std::move(result_);
  }

private:
  [[nodiscard]] bool awaits_server() const { return in_flight_ || result_.latencies_ms.size() < due_.size(); }
  [[nodiscard]] bool has_next_record() const {
    return std::ssize(due_) < options_.records && !(options_.lone && awaits_server());
  }

  void produce() {
    const auto count = std::min(std::ssize(due_) - sent_, request_records_max);
    client_.produce(count);
    sent_ += count;
    in_flight_ = true;
    ++result_.requests;
  }

  void receive(nanoseconds timeout) {
    std::array<pollfd, 2> sockets{
        {{client_.consumer_socket(), POLLIN, 0}, {client_.producer_socket(), POLLIN, 0}}};
    const timespec limit{timeout / 1s, (timeout % 1s).count()};
    checked(ppoll(sockets.data(), sockets.size(), &limit, nullptr), "ppoll");
    const auto records = sockets[0].revents != 0 ? client_.receive_records() : 0;
    const auto now = steady_clock::now();
    auto& latencies = result_.latencies_ms;
    if (std::ssize(latencies) + records > sent_)
      throw std::runtime_error("more records arrived than were sent; use a topic without other producers");
    for (int64_t i = 0; i < records; ++i)
      latencies.push_back(std::chrono::duration<double, std::milli>{now - due_[latencies.size()]}.count());

    const bool acknowledged = sockets[1].revents != 0 && client_.receive_acknowledgement();
    if (acknowledged) in_flight_ = false;
    if (acknowledged || records > 0) {
      last_progress_ = now;
      if (options_.lone) next_due_ = now + interval_;
    }
    if (now - last_progress_ > silence_max) throw std::runtime_error("the server does not respond");
  }

  load_client& client_;
  load_options options_;
  nanoseconds interval_;
  steady_clock::time_point next_due_ = steady_clock::now(), last_progress_ = next_due_;
  std::vector<steady_clock::time_point> due_; // of each record so far
  int64_t sent_ = 0;
  bool in_flight_ = false;
  load_result result_;
};

} // namespace

std::string load_result::json_members() const {
  const auto at = [&](double share) { return std::to_string(percentile(latencies_ms, share)); };
  return R"("requests":)" + std::to_string(requests) + R"(,"latencyMs":{"p50":)" + at(0.5) + R"(,"p99":)"
         + at(0.99) + R"(,"p999":)" + at(0.999) + "}";
}

load_result run_load(load_client& client, const load_options& options) {
  return load_run{client, options}.run();
}

} // namespace pessoa::bench
