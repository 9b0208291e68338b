#include "tools/console/api/sample_load.hpp"

#include "schema/base/crypto.hpp"
#include "services/program/values.hpp"
#include "tools/console/api/delivery_tally.hpp"
#include "tools/console/api/record_scan.hpp"

namespace pessoa::console {

namespace {

using load_clock = std::chrono::steady_clock;

constexpr int32_t load_partitions = delivery_tally::partition_count;
constexpr std::chrono::milliseconds load_interval{5};
// An hour, which bounds the tally and stays within the topic's retention.
constexpr size_t load_records_max = 720'000;
constexpr std::chrono::seconds verification_timeout{30};

} // namespace

class sample_load::run : public std::enable_shared_from_this<run> {
public:
  run(client::cluster cluster, client::producer producer, record_scan tail)
      : cluster_(std::move(cluster)), producer_(std::move(producer)), tail_(std::move(tail)),
        first_cursor_(tail_.cursor().text()) {}

  void work(const std::stop_token& stop) {
    auto outcome = write_until(stop);
    set_state("verifying", {});
    producer_.close();
    {
      const std::lock_guard lock{mutex_};
      tally_.on_all_answered();
    }
    if (outcome) outcome = verify();
    set_state("stopped", outcome);
  }

  program::json status() const {
    const std::lock_guard lock{mutex_};
    auto out = tally_.counters();
    out["state"] = state_;
    out["error"] = error_.empty() ? program::json{} : program::json(error_);
    return out;
  }

private:
  client::result<void> write_until(const std::stop_token& stop) {
    std::atomic<bool> writing{true};
    client::result<void> read;
    std::jthread reader{[&] {
      while (writing && read)
        read = read_one(tail_);
      writing = false;
    }};
    for (size_t number = 0; number < load_records_max && writing && !stop.stop_requested(); ++number) {
      send(number);
      std::this_thread::sleep_for(load_interval);
    }
    writing = false;
    reader.join();
    return read;
  }

  void send(size_t number) {
    {
      const std::lock_guard lock{mutex_};
      tally_.on_sent(number);
    }
    const auto note = [self = shared_from_this(), number](const client::result<client::delivery>& outcome) {
      const std::lock_guard lock{self->mutex_};
      outcome ? self->tally_.on_acknowledged(number, outcome->offset) : self->tally_.on_failed();
    };
    const client::record record{.key = id_,
                                .value = std::to_string(number),
                                .partition = static_cast<int32_t>(number % load_partitions)};
    if (const auto accepted = producer_.send(topic, record, note); !accepted) note(accepted.error());
  }

  client::result<void> read_one(record_scan& scan) {
    PESSOA_TRY(const auto* record, scan.next());
    if (record == nullptr) return {};
    const auto number = program::parse_integer(record->value.value_or(""), 0, load_records_max - 1, "");
    const std::lock_guard lock{mutex_};
    tally_.on_read(*record, number && record->key == id_ ? std::optional<size_t>{*number} : std::nullopt);
    return {};
  }

  client::result<void> verify() {
    PESSOA_TRY(auto scan,
               record_scan::open(
                   cluster_, {.topic = topic, .cursor = first_cursor_, .deleted = client::on_deleted::skip}));
    std::unique_lock lock{mutex_};
    tally_.forget_reads();
    lock.unlock();
    for (const auto deadline = load_clock::now() + verification_timeout; !scan.is_done();) {
      if (load_clock::now() > deadline)
        return {ec::timed_out, "the records could not be read back within 30 s"};
      PESSOA_CHECK(read_one(scan));
    }
    lock.lock();
    tally_.on_all_read();
    return {};
  }

  void set_state(std::string state, const client::result<void>& outcome) {
    const std::lock_guard lock{mutex_};
    state_ = std::move(state);
    if (!outcome) error_ = outcome.error().message;
  }

  const client::cluster cluster_;
  client::producer producer_;
  record_scan tail_;
  const std::string first_cursor_;
  const std::string id_ = to_hex(secure_random(4)); // the key, which tells this load's records from others
  mutable std::mutex mutex_;
  delivery_tally tally_;
  std::string state_ = "running", error_;
};

client::result<void> sample_load::start(const client::cluster& cluster) {
  const auto created =
      client::admin{cluster}.create_topic({topic, load_partitions, {}, {{"retention.ms", "7200000"}}, true});
  if (!created && created.error().code != ec::topic_exists) return created.error();
  PESSOA_TRY(auto tail, record_scan::open(cluster, {.topic = topic,
                                                    .range = {{formats::place::kind::end}},
                                                    .follow = true,
                                                    .deleted = client::on_deleted::skip}));
  PESSOA_TRY(auto producer, client::producer::create(cluster));
  const std::lock_guard lock{mutex_};
  if (current_ && current_->status()["state"] != "stopped") return {};
  current_ = std::make_shared<run>(cluster, std::move(producer), std::move(tail));
  thread_ = std::jthread{[started = current_](const std::stop_token& stop) { started->work(stop); }};
  return {};
}

void sample_load::stop() {
  const std::lock_guard lock{mutex_};
  thread_.request_stop();
}

program::json sample_load::status() const {
  const std::lock_guard lock{mutex_};
  return current_ ? current_->status() : program::json{};
}

} // namespace pessoa::console
