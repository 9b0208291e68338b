#include "simulations/workload/kafka_writer.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::sim {

namespace {

constexpr int16_t first_with_zstd = 7;
constexpr int16_t coordinator_load_in_progress = 14, storage_error = 56;
constexpr world_time look_interval = 200 * millisecond; // when nothing new is written

} // namespace

kafka_writer::kafka_writer(program& in, history& past, kafka_writer_options options)
    : program_(in), history_(past), options_(std::move(options)), cluster_(in, past, options_.session) {
  cluster_.on_up = [this] { pump(); };
}

kafka_writer::~kafka_writer() = default;

size_t kafka_writer::open() const {
  size_t out = 0;
  for (auto& [at, queue] : queues_)
    out += queue.open();
  return out;
}

void kafka_writer::start() {
  cluster_.begin();
  look();
}

// -- new records ---

void kafka_writer::look() {
  auto pause = stopped_ ? look_interval : around(random(), options_.pause_mean);
  program_.after(pause, [this] {
    if (!stopped_ && open() < options_.open_max) write_one();
    for (auto& [at, queue] : queues_)
      queue.expire(now());
    pump();
    look();
  });
}

void kafka_writer::write_one() {
  auto& topics = cluster_.view().topics;
  if (topics.empty()) return; // never connected yet
  auto topic = std::next(topics.begin(), static_cast<ptrdiff_t>(random().below(topics.size())));
  if (topic->second.partitions.empty() || history_.is_loose(topic->first)) return;
  place to{topic->first, static_cast<int32_t>(random().below(topic->second.partitions.size()))};
  kafka_batch made;
  auto count = between(random(), 1, options_.records_max);
  for (int64_t i = 0; i < count; ++i) {
    auto name = program_.name() + "-" + std::to_string(next_++) + "-";
    name.append(static_cast<size_t>(between(random(), 0, options_.padding_max)),
                static_cast<char>('a' + next_ % 26));
    history_.sent(name, to, options_.queue.idempotent, false);
    made.names.push_back(std::move(name));
  }
  made.data = build(made.names);
  made.deadline = now() + options_.delivery_timeout;
  queues_.try_emplace(to, program_.of(), history_, to, options_.queue).first->second.add(std::move(made));
}

std::vector<uint8_t> kafka_writer::build(const std::vector<std::string>& names) {
  // As clients do: what the version cannot carry goes uncompressed.
  bool possible =
      options_.codec != compression::zstd || cluster_.wish<kafka::produce_request>() >= first_with_zstd;
  batch_builder builder{possible ? options_.codec : compression::none};
  for (auto& name : names) {
    record_view record;
    record.time = program_.on().wall();
    record.value = as_bytes(name);
    builder.add(record);
  }
  return builder.finish();
}

// -- requests ---

void kafka_writer::pump() {
  if (cluster_.any() == nullptr) return;
  if (options_.queue.idempotent) {
    // Java goes on sending while an earlier batch has no answer, and flushes before it closes.
    const bool closes = options_.short_lived && (options_.queue.style != kafka_style::java || open() == 0);
    const bool ended = std::any_of(queues_.begin(), queues_.end(), [closes](auto& q) {
      return q.second.has_hole() || (closes && q.second.has_stored());
    });
    if (ended || asking_identity_ || identity_.producer == no_producer) return want_identity();
  }
  struct share {
    std::vector<sent> first_ones; // in one request, before those that follow them
    std::vector<sent> others;
  };
  std::vector<share> shares(cluster_.sessions().size()); // of each node
  for (auto& [at, queue] : queues_) {
    auto* leader = cluster_.leader_of(at);
    if (leader == nullptr) {
      if (queue.open() > 0) cluster_.refresh();
      continue;
    }
    auto& [first_ones, others] = shares[cluster_.place_of(*leader)];
    bool first = true; // one batch for a partition in a request
    while (auto batch = queue.next(identity_, cluster_.place_of(*leader), leader->node().host, now())) {
      if (options_.together && std::exchange(first, false))
        first_ones.push_back({&queue, std::move(batch)});
      else
        others.push_back({&queue, std::move(batch)});
    }
  }
  for (size_t i = 0; i < shares.size(); ++i) {
    auto& to = *cluster_.sessions()[i];
    if (!shares[i].first_ones.empty()) send(to, std::move(shares[i].first_ones));
    for (auto& one : shares[i].others)
      send(to, {std::move(one)});
  }
}

void kafka_writer::send(kafka_session& to, std::vector<sent> batches) {
  kafka::produce_request asked;
  asked.acks = options_.acks;
  asked.timeout_ms = options_.timeout_ms;
  for (auto& each : batches) {
    auto& at = each.of->at();
    if (asked.topics.empty() || asked.topics.back().name != at.topic)
      asked.topics.emplace_back().name = at.topic;
    auto& partition = asked.topics.back().partitions.emplace_back();
    partition.index = at.partition;
    partition.records = kafka::payload{bytes::copy(each.batch->data)};
  }
  auto asking = cluster_.produce(to, asked);
  program_.run(asking.then([this, &to, batches = std::move(batches)](result<kafka::produce_response> got) {
    take(to, batches, got);
    pump();
  }));
}

void kafka_writer::take(kafka_session& from, const std::vector<sent>& batches,
                        const result<kafka::produce_response>& got) {
  auto pause = around(random(), options_.session.backoff_mean);
  for (auto& each : batches) {
    if (!got) {
      each.of->lost(each.batch, now(), pause);
      continue;
    }
    auto* told = entry_for(each.of->at(), *got);
    if (told == nullptr) return from.wrong("an answer to Produce leaves out " + each.of->at().topic);
    each.of->answered(each.batch, *told, now(), pause);
    if (told->error_code != 0) cluster_.refresh();
  }
  program_.after(pause + millisecond, [this] { pump(); });
}

const kafka::produce_response::topic::partition*
kafka_writer::entry_for(const place& at, const kafka::produce_response& got) const {
  for (auto& topic : got.topics)
    for (auto& partition : topic.partitions)
      if (topic.name == at.topic && partition.index == at.partition) return &partition;
  return nullptr;
}

// -- the producer's id: before the first batch, and again after a hole, when nothing is under way ---

// After a hole, librdkafka and Java keep their id and raise its epoch without asking a node (KIP-360).
bool kafka_writer::bumps_epoch() const {
  return options_.queue.style != kafka_style::generic && !options_.short_lived
         && identity_.producer != no_producer && identity_.epoch.value() < std::numeric_limits<int16_t>::max()
         && !asking_identity_;
}

void kafka_writer::want_identity() {
  bool busy = std::any_of(queues_.begin(), queues_.end(), [](auto& q) { return q.second.in_flight() > 0; });
  if (!busy && bumps_epoch()) {
    identity_.epoch = producer_epoch{static_cast<int16_t>(identity_.epoch.value() + 1)};
    for (auto& [at, queue] : queues_)
      queue.begin_again();
    return program_.after(0, [this] { pump(); });
  }
  auto* node = cluster_.any();
  if (busy || node == nullptr || std::exchange(asking_identity_, true)) return;
  auto asking = node->ask(kafka::init_producer_id_request{});
  program_.run(asking.then([this, node](result<kafka::init_producer_id_response> got) {
    asking_identity_ = false;
    if (!got) return; // on_up comes again
    if (got->error_code == coordinator_load_in_progress || got->error_code == storage_error)
      return; // look() asks again
    if (got->error_code != 0)
      return node->wrong("InitProducerId is answered with error " + std::to_string(got->error_code));
    if (producer_id{got->producer_id} == identity_.producer)
      return node->wrong("InitProducerId gave an id twice");
    identity_.producer = producer_id{got->producer_id};
    identity_.epoch = producer_epoch{got->producer_epoch};
    for (auto& [at, queue] : queues_)
      queue.begin_again();
    pump();
  }));
}

} // namespace pessoa::sim
