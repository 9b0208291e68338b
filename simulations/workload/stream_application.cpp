#include "simulations/workload/stream_application.hpp"

#include "services/streams/worker/worker.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr size_t backlog_records = 1500;
constexpr world_time results_wait_max = 140 * second, afterthought = 3 * second;

std::string stream_record_text(const std::string& topic, const stream_record& record) {
  return joined(topic, " {", record.key, ", ", record.value, ", at ", record.time, "}");
}

class hosted_stream_worker final : public hosted_worker {
public:
  explicit hosted_stream_worker(std::unique_ptr<streams::worker> worker) : worker_(std::move(worker)) {}

  // A node that has just started may not know the input yet.
  std::optional<client::result<void>> step() override {
    const auto ended = worker_->step();
    return ended && !*ended && ended->error().message.starts_with("the input topic") ? client::result<void>{}
                                                                                     : ended;
  }
  void stop() override { worker_->stop(); }

private:
  std::unique_ptr<streams::worker> worker_;
};

} // namespace

stream_application::stream_application(world& of, client_settings_source settings, int32_t workers,
                                       int32_t partitions)
    : world_(of), settings_(std::move(settings)), worker_count_(workers), partitions_(partitions) {}

stream_application::~stream_application() { end(); }

std::vector<std::string> stream_application::topics() {
  auto all = stream_inputs;
  all.insert(all.end(), stream_outputs.begin(), stream_outputs.end());
  all.insert(all.end(), stream_changelogs.begin(), stream_changelogs.end());
  return all;
}

std::optional<std::map<std::string, std::string>>
stream_application::topic_settings(const std::string& topic) {
  if (const auto all = topics(); std::ranges::find(all, topic) == all.end()) return std::nullopt;
  const auto unlimited = std::to_string(INT64_MAX);
  std::map<std::string, std::string> out{{"retention.ms", "-1"},
                                         {"message.timestamp.before.max.ms", unlimited},
                                         {"message.timestamp.after.max.ms", unlimited}};
  if (topic.ends_with(".changelog"))
    out.insert(
        {{"cleanup.policy", "compact"}, {"segment.bytes", "16384"}, {"min.cleanable.dirty.ratio", "0.1"}});
  return out;
}

// With a backlog, the last partition of each input stays empty: only idleness lets time pass it.
void stream_application::start() {
  auto& knobs = world_.random().knobs;
  backlog_ = chance(knobs, 40);
  for (const auto& topic : stream_inputs)
    for (int32_t partition = 0; partition < std::max(1, partitions_ - (backlog_ ? 1 : 0)); ++partition)
      inputs_.push_back({topic, partition, 0, between(knobs, 100, 900)});
  auto given = settings_("stream input");
  given.insert_or_assign("delivery.timeout.ms", "3600000");
  given.insert_or_assign("enable.idempotence", "true");
  given.insert_or_assign("acks", "all");
  given.insert_or_assign("auto.offset.reset", "earliest");
  for (const auto* slowing : {"fetch.min.bytes", "fetch.max.bytes", "max.partition.fetch.bytes"})
    given.erase(slowing);
  process_ =
      std::make_unique<client_process>(world_, world_.add_machine("10.0.7.100"), "stream input", given);
  process_->connect([this] { assign(0); });
  if (!backlog_) start_workers();
}

// A backlog is complete: workers take it slowly, and may become idle.
void stream_application::start_workers() {
  auto launch = [this, plan = stream_plan()](client_process& in, sim_disk& disk,
                                             std::function<void(const std::string&)> log) {
    auto& knobs = world_.random().knobs;
    streams::worker_options options{plan, {}, in.config()};
    options.given.state_dir = worker_hosts::state_dir;
    options.given.commit_interval = std::chrono::milliseconds{between(knobs, 100, 800)};
    options.given.memory_bytes = chance(knobs, 50) ? 16 << 10 : 4 << 20;
    options.given.log = std::move(log);
    // Between distant sites a commit outlasts its interval, so each turn waits for one.
    if (backlog_)
      options.steps_per_turn = 1 + static_cast<size_t>(world_.net().sites().round_trip / (50 * millisecond));
    // An input that is complete may be idle as soon as a fetch answer shows its end.
    if (backlog_ && chance(knobs, 50)) options.idle_after = {};
    if (!backlog_) options.idle_after = std::chrono::hours{1}; // a fault may stall the writer for long
    return std::make_unique<hosted_stream_worker>(
        streams::worker::create(in.core(), disk.env(), std::move(options)).value());
  };
  workers_.emplace(world_, settings_, worker_count_,
                   worker_kind{"stream worker", "10.0.7.", keep_running, launch});
}

void stream_application::stop() {
  calm_since_ = world_.now();
  if (workers_) workers_->calm();
}

std::optional<std::string> stream_application::open() const {
  if (missing_) return "the stream application lacks " + *missing_;
  if (!stopped_at_ || world_.now() < *stopped_at_ + afterthought)
    return "the stream workers have not stopped";
  return std::nullopt;
}

void stream_application::end() {
  workers_.reset();
  if (!process_) return;
  process_->end();
  process_->loop().enter([this] {
    writer_.reset();
    reader_.reset();
  });
  process_.reset();
}

// -- input ---

bool stream_application::append(const input_partition& to, std::string_view key, int64_t time) {
  const auto amount = std::to_string(++written_);
  client::record_ref record;
  record.key = key;
  record.value = amount;
  record.timestamp_ms = time;
  record.partition = to.partition;
  const bool taken = writer_->append(to.topic, record, [this](const auto&) { --unanswered_; }).ok();
  unanswered_ += taken ? 1 : 0;
  return taken;
}

void stream_application::write() {
  auto& random = world_.random().workload;
  if (backlog_ ? written_ < backlog_records : !calm_since_) {
    for (int i = 0; i < (backlog_ ? 100 : 3) && unanswered_ < 100; ++i) {
      auto& to = inputs_[random.below(inputs_.size())];
      to.clock += between(random, 0, to.speed);
      const auto disorder = between(random, 0, to.topic == "tardy" ? 5 * stream_grace_ms : stream_grace_ms);
      // Only `tardy` is not repartitioned, so each of its keys must stay in one partition.
      const auto key = joined('k', random.below(5), to.topic == "tardy" ? joined('p', to.partition) : "");
      append(to, key, std::max<int64_t>(0, to.clock - disorder));
    }
  } else if (unanswered_ == 0) {
    // Until each has been read: one may be refused.
    if (has_all_input()) return;
    for (const auto& to : inputs_)
      if (const auto& read = input_[to.topic][to.partition];
          to.clock != last_stream_time
          || (chance(random, 1) && (read.empty() || !read.back().key.starts_with(last_stream_key))))
        if (append(to, joined(last_stream_key, to.partition), last_stream_time))
          inputs_[static_cast<size_t>(&to - inputs_.data())].clock = last_stream_time;
  }
  process_->after(60 * millisecond, [this] { write(); });
}

bool stream_application::has_all_input() const {
  return std::ranges::all_of(inputs_, [this](const auto& each) {
    if (!input_.contains(each.topic) || !input_.at(each.topic).contains(each.partition)) return false;
    const auto& read = input_.at(each.topic).at(each.partition);
    return !read.empty() && read.back().key.starts_with(last_stream_key);
  });
}

// -- results ---

void stream_application::assign(size_t topic) {
  const auto& core = process_->core();
  if (topic < stream_inputs.size() + stream_outputs.size())
    return process_->run(
        core->topic(topics()[topic]).then([this, topic](const client::result<client::known_topic>& found) {
          if (!found) return process_->after(100 * millisecond, [this, topic] { assign(topic); });
          process_->core()->follow(found->info.name);
          for (int32_t partition = 0; partition < partitions_; ++partition)
            assigned_.emplace_back(client::topic_partition{found->info.name, partition}, found->id);
          assign(topic + 1);
        }));
  if (!reader_) {
    core->add(reader_ = std::make_shared<client::consumer_engine>(core, process_->config()));
    core->add(writer_ = std::make_shared<client::producer_engine>(core, process_->config()));
    reader_->assign(assigned_);
    read();
  }
  writer_->start([this, topic](const client::result<void>& started) {
    if (process_->core()->stopped()) return;
    process_->after(100 * millisecond, [this, topic, ok = started.ok()] { ok ? write() : assign(topic); });
  });
}

void stream_application::read() {
  for (auto got = reader_->take(); got && !got->empty(); got = reader_->take())
    for (const auto& record : *got) {
      const std::string topic{record.topic};
      stream_record read{std::string{*record.key}, std::string{*record.value}, record.timestamp_ms};
      const bool is_input = std::ranges::find(stream_inputs, topic) != stream_inputs.end();
      if (is_input) input_[topic][record.partition].push_back(read);
      if (is_input) expected_.reset();
      if (!is_input && !read.key.starts_with(last_stream_key)) results_[topic].insert(read);
      results_read_ += is_input ? 0 : 1;
    }
  if (has_all_input() && !workers_)
    world_.time().after(0, [this] {
      if (process_ && !workers_) start_workers();
    });
  if (calm_since_ && workers_ && has_all_input()) {
    workers_->calm();
    missing_ = compare();
    if (!missing_) workers_->stop();
    if (!missing_ && !stopped_at_ && workers_->stopped()) stopped_at_ = world_.now();
    if (missing_ && world_.now() > *calm_since_ + results_wait_max)
      world_.fail(complete, "there is no " + *missing_);
  }
  process_->after(200 * millisecond, [this] { read(); });
}

std::optional<std::string> stream_application::compare() {
  if (!expected_) {
    expected_ = expected_stream_results(input_);
    for (auto& [topic, results] : *expected_)
      std::erase_if(results, [](const auto& result) { return result.key.starts_with(last_stream_key); });
  }
  std::optional<std::string> missing;
  for (const auto& topic : stream_outputs) {
    std::vector<stream_record> wrong, absent;
    std::ranges::set_difference(results_[topic], (*expected_)[topic], std::back_inserter(wrong));
    std::ranges::set_difference((*expected_)[topic], results_[topic], std::back_inserter(absent));
    if (!absent.empty()) missing = stream_record_text(topic, absent.front());
    if (!wrong.empty())
      world_.fail(exact, joined(stream_record_text(topic, wrong.front()), " is wrong or doubled, with ",
                                wrong.size() - 1, " more", absent.empty() ? "" : "; missing is " + *missing));
  }
  return missing;
}

} // namespace pessoa::sim
