#include "simulations/workload/queue_clients.hpp"

#include "schema/base/joined.hpp"
#include "simulations/workload/native_queue_worker.hpp"
#include "simulations/workload/queue_owner.hpp"
#include "simulations/workload/queue_retrier.hpp"
#include "simulations/workload/queue_worker.hpp"

namespace pessoa::sim {

namespace {

int32_t one_of(random_source& random, std::initializer_list<int32_t> values) {
  return *std::next(values.begin(), static_cast<ptrdiff_t>(random.below(values.size())));
}

queue_plan draw_queue_plan(random_source& random, const queue_clients_options& options) {
  queue_plan out;
  out.topics = {job_topic};
  out.loses_tails = options.loses_tails;
  if (options.transactions != nullptr && !options.loses_tails) {
    out.topics.push_back(kept_topic);
    if (chance(random, 25)) out.topics.push_back(compacted_transactions_topic);
    if (chance(random, 25)) out.topics.push_back(trimmed_topic);
  }
  out.pause = (options.is_brisk ? 150 : 600) * millisecond;
  out.by_key = chance(random, 40);
  out.read_committed = chance(random, 60);
  out.has_letters = chance(random, 70);
  out.copies = out.has_letters && chance(random, 60);
  // Without letters, only a limit that no record reaches shows that none was skipped.
  out.delivery_limit =
      out.has_letters || chance(random, 25) ? one_of(random, {2, 3, 5}) : queue_plan::unreachable_limit;
  out.locks_max = one_of(random, {5, 30, 2000, 2000});
  out.lock = one_of(random, {1000, 1000, 2000, 5000}) * millisecond;
  out.backoff = one_of(random, {0, 0, 20, 200}) * millisecond;
  // A letter does not say which of the records at its offset has died.
  if (out.has_letters && !out.loses_tails) out.retry_pause = one_of(random, {4, 8, 30}) * out.pause;
  return out;
}

// Kafka's workers know best when they have asked for a record, so one of them stays where there are two.
int32_t draw_native_workers(random_source& random, const queue_clients_options& options) {
  // Our jobs do not have the epoch of their batch, which tells the records at one offset apart.
  if (options.loses_tails) return 0;
  return static_cast<int32_t>(options.workers == 1 ? between(random, 0, 1)
                                                   : between(random, 1, options.workers - 1));
}

std::string describe_plan(const queue_plan& plan) {
  std::string topics;
  for (const auto& topic : plan.topics)
    topics += " " + topic;
  return joined("queue ", queue_name, " is created for", topics, plan.by_key ? ", ordered by key" : "",
                plan.read_committed ? ", read_committed" : "", plan.has_letters ? ", with dead letters" : "",
                plan.copies ? " that are copies" : "", ": ", plan.delivery_limit, " deliveries, ",
                plan.locks_max, " locks of ", plan.lock / millisecond, " ms, backoff ",
                plan.backoff / millisecond, " ms");
}

} // namespace

queue_clients::queue_clients(world& of, const history& past, client_process& writer,
                             const queue_clients_options& options)
    : world_(of), past_(past), options_(options),
      history_(of, past, options.transactions, draw_queue_plan(of.random().knobs, options)), writer_(writer) {
  const auto natives = draw_native_workers(of.random().knobs, options);
  for (int32_t i = 1; i <= natives; ++i)
    natives_.push_back({joined("queue worker ", i), &add_machine(), nullptr});
  for (int32_t i = 1; i <= options_.workers - natives; ++i)
    add_program(joined("kafka queue worker ", i));
  auto& in = add_program("queue owner");
  in.loop().enter([&] {
    // A heartbeat would create the queue with settings that skip the records before it.
    owner_ = std::make_unique<queue_owner>(in, past_, history_, options_.partitions,
                                           [this] { later(0, [this] { start_workers(); }); });
  });
  writer_.connect([this] { start_writer(); });
}

queue_clients::~queue_clients() {
  writer_.loop().enter([this] { producer_.reset(); });
}

void queue_clients::adjust_topic(const std::string& name, std::map<std::string, std::string>& settings) {
  if (name != job_topic && name != letter_topic) return;
  // Neither may lose or refuse records when a clock jumps.
  settings["retention.ms"] = "-1";
  for (const auto* key : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"})
    settings[key] = std::to_string(INT64_MAX);
  if (name == letter_topic) settings.erase("flush.messages");
}

machine& queue_clients::add_machine() { return world_.add_machine(joined("10.0.9.", ++machines_)); }

program& queue_clients::add_program(const std::string& name) {
  return *programs_.emplace_back(std::make_unique<program>(world_, add_machine(), name));
}

// Outside of all loops.
void queue_clients::later(world_time span, std::function<void()> work) {
  world_.time().after(span, [alive = std::weak_ptr{alive_}, work = std::move(work)] {
    if (!alive.expired()) work();
  });
}

void queue_clients::calm() {
  calm_ = true;
  if (retrier_) retrier_->calm();
}

void queue_clients::stop() {
  calm();
  stopped_ = true;
  for (const auto& worker : workers_)
    worker->hurry();
  for (const auto& each : natives_)
    if (each.worker) each.worker->hurry();
  watch_after_retries();
}

void queue_clients::watch_after_retries() {
  if (retrier_ && retrier_->open()) return later(100 * millisecond, [this] { watch_after_retries(); });
  programs_.back()->loop().enter([this] { owner_->watch(); });
}

std::optional<std::string> queue_clients::open() const {
  if (unanswered_ > 0) return "records for the queue still wait for their answer";
  if (auto retrying = retrier_ ? retrier_->open() : std::nullopt) return retrying;
  for (const auto& each : natives_)
    if (auto working = each.worker ? each.worker->open() : std::nullopt) return working;
  return owner_->open();
}

// -- workers ---

void queue_clients::start_workers() {
  world_.say(describe_plan(history_.plan()));
  while (workers_.size() + 1 < programs_.size()) {
    auto& in = *programs_[workers_.size()];
    in.loop().enter([&] { workers_.push_back(std::make_unique<queue_worker>(in, past_, history_)); });
    if (stopped_) workers_.back()->hurry();
  }
  for (auto& each : natives_)
    start_native(each);
  if (history_.plan().retry_pause > 0) start_retrier(add_machine());
  disturb();
}

// In place of the one that runs there.
void queue_clients::start_native(native_host& at) {
  at.worker.reset();
  at.worker =
      std::make_unique<native_queue_worker>(world_, *at.on, at.name, options_.settings(at.name), history_);
  if (stopped_) at.worker->hurry();
}

// Likewise.
void queue_clients::start_retrier(machine& on) {
  const std::string name = "queue retrier";
  if (retrier_) world_.say(name + " crashes");
  retrier_.reset();
  retrier_ = std::make_unique<queue_retrier>(world_, on, name, options_.settings(name), history_,
                                             [this, &on] { later(0, [this, &on] { start_retrier(on); }); });
  if (calm_) retrier_->calm();
}

void queue_clients::disturb() {
  later(between(world_.random().workload, 1000, 6000) * millisecond, [this] {
    if (calm_) return;
    auto& random = world_.random().workload;
    const auto index = random.below(workers_.size() + natives_.size());
    const bool crashes = chance(random, 60);
    if (index < workers_.size())
      disturb_kafka(index, crashes);
    else
      disturb_native(natives_[index - workers_.size()], crashes);
    disturb();
  });
}

void queue_clients::disturb_kafka(size_t index, bool crashes) {
  auto& in = *programs_[index];
  world_.say(in.name() + (crashes ? " crashes" : " closes"));
  if (crashes) world_.net().reset_all_of(in.loop());
  in.loop().enter([&] { crashes ? workers_[index]->restart() : workers_[index]->close(); });
}

void queue_clients::disturb_native(native_host& at, bool crashes) {
  world_.say(at.name + (crashes ? " crashes" : " closes"));
  if (crashes) return start_native(at);
  at.worker->close([this, &at] { later(0, [this, &at] { start_native(at); }); });
}

// -- the writer ---

void queue_clients::start_writer() {
  auto made = std::make_shared<client::producer_engine>(writer_.core(), writer_.config());
  writer_.core()->add(made);
  made->start([this, made](const client::result<void>& started) {
    if (started.ok()) {
      producer_ = made;
      return write();
    }
    made->end(started.error());
    writer_.core()->remove(made.get());
    writer_.after(200 * millisecond, [this] { start_writer(); });
  });
}

// Few large bursts, because a run's cost grows with the batches, not with their records.
void queue_clients::write() {
  if (stopped_) return;
  if (!producer_) return start_writer();
  auto& random = world_.random().workload;
  for (auto left = between(random, 1, 16); left > 0; --left)
    write_one();
  // Only the records of the last moment can be lost.
  const auto pause = options_.loses_tails ? 80 * millisecond : 2 * history_.plan().pause;
  writer_.after(around(random, pause), [this] { write(); });
}

void queue_clients::write_one() {
  constexpr int64_t keys = 8;
  auto& random = world_.random().workload;
  const place to{job_topic, static_cast<int32_t>(between(random, 0, options_.partitions - 1))};
  const auto key = joined("key", between(random, 1, keys));
  const auto value = joined("job", ++written_, "-", std::string(random.below(100), 'j'));
  const bool has_key = chance(random, 90);
  client::record_ref record;
  if (has_key) record.key = key;
  record.value = value;
  record.partition = to.partition;
  history_.produced(to, {has_key ? std::optional{key} : std::nullopt, value});
  ++unanswered_;
  const auto taken =
      producer_->append(job_topic, record, [this](const client::result<client::delivery>& done) {
        --unanswered_;
        if (done.ok()) ++acknowledged_;
        // After the log has lost acknowledged records, it refuses all further ones of their producer.
        if (!done.ok() && done.error().code == ec::out_of_order_sequence && options_.loses_tails)
          writer_.after(0, [this, why = done.error()] {
            if (!producer_) return;
            producer_->end(why);
            writer_.core()->remove(std::exchange(producer_, nullptr).get());
          });
      });
  if (!taken.ok()) --unanswered_;
}

} // namespace pessoa::sim
