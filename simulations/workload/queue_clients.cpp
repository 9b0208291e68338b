#include "simulations/workload/queue_clients.hpp"

#include "schema/base/joined.hpp"
#include "simulations/workload/queue_owner.hpp"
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
  return out;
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
  for (int32_t i = 1; i <= options_.workers; ++i)
    add_program(joined("queue worker ", i));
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

program& queue_clients::add_program(const std::string& name) {
  auto& on = world_.add_machine(joined("10.0.9.", programs_.size() + 1));
  return *programs_.emplace_back(std::make_unique<program>(world_, on, name));
}

// Outside of all loops.
void queue_clients::later(world_time span, std::function<void()> work) {
  world_.time().after(span, [alive = std::weak_ptr{alive_}, work = std::move(work)] {
    if (!alive.expired()) work();
  });
}

void queue_clients::stop() {
  calm_ = stopped_ = true;
  for (const auto& worker : workers_)
    worker->hurry();
  programs_.back()->loop().enter([this] { owner_->watch(); });
}

std::optional<std::string> queue_clients::open() const {
  if (unanswered_ > 0) return "records for the queue still wait for their answer";
  return owner_->open();
}

// -- workers ---

void queue_clients::start_workers() {
  world_.say(describe_plan(history_.plan()));
  while (std::ssize(workers_) < options_.workers) {
    auto& in = *programs_[workers_.size()];
    in.loop().enter([&] { workers_.push_back(std::make_unique<queue_worker>(in, past_, history_)); });
    if (stopped_) workers_.back()->hurry();
  }
  disturb();
}

void queue_clients::disturb() {
  later(between(world_.random().workload, 1000, 6000) * millisecond, [this] {
    if (calm_) return;
    auto& random = world_.random().workload;
    const auto index = random.below(workers_.size());
    auto& in = *programs_[index];
    const bool crashes = chance(random, 60);
    world_.say(in.name() + (crashes ? " crashes" : " closes"));
    if (crashes) world_.net().reset_all_of(in.loop());
    in.loop().enter([&] { crashes ? workers_[index]->restart() : workers_[index]->close(); });
    disturb();
  });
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
