#include "simulations/workload/foreign_clients.hpp"

#include "schema/base/crc32c.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

template <class T>
T pick(random_source& random, std::initializer_list<T> from) {
  return *(from.begin() + static_cast<ptrdiff_t>(random.below(from.size())));
}

// The end of a transaction waits for several commits in a row, each of which crosses the distance between the sites.
world_time commit_time(world& of) { return 6 * of.net().sites().round_trip; }

} // namespace

foreign_clients::foreign_clients(world& of, history& past, std::vector<std::string> topics,
                                 std::string subnet)
    : world_(of), history_(past), topics_(std::move(topics)), subnet_(std::move(subnet)) {}

foreign_clients::~foreign_clients() = default;

program& foreign_clients::add_program(const std::string& kind) {
  auto number = std::to_string(programs_.size() + 1);
  auto& on = world_.add_machine(subnet_ + number);
  return *programs_.emplace_back(std::make_unique<program>(world_, on, kind + " " + subnet_ + number));
}

// -- settings ---

kafka_session_options draw_kafka_session(world& of, std::vector<std::string> topics) {
  auto& knobs = of.random().knobs;
  kafka_session_options out;
  out.topics = std::move(topics);
  out.nodes.clear();
  for (auto& node : of.nodes())
    out.nodes.push_back({node.on().address(), 9092});
  out.connect_timeout = pick(knobs, {200, 1000, 10'000}) * millisecond;
  out.request_timeout = pick(knobs, {500, 2000, 30'000}) * millisecond + commit_time(of);
  out.backoff_mean = pick(knobs, {20, 100, 300}) * millisecond;
  out.metadata_age = pick(knobs, {2, 10, 60}) * second;
  return out;
}

kafka_writer_options foreign_clients::draw_writer() {
  auto& knobs = world_.random().knobs;
  kafka_writer_options out;
  out.session = draw_kafka_session(world_, topics_);
  out.queue.idempotent = chance(knobs, 60);
  out.queue.repeats = chance(knobs, 70);
  out.queue.in_flight_max = pick<size_t>(knobs, {1, 1, 3, 5});
  out.acks = out.queue.idempotent ? int16_t{-1} : pick<int16_t>(knobs, {-1, 1});
  out.timeout_ms = pick(knobs, {500, 2000, 30'000}) + static_cast<int32_t>(commit_time(world_) / millisecond);
  out.delivery_timeout = pick(knobs, {20, 35, 60}) * second;
  out.together = chance(knobs, 50);
  out.codec = pick(knobs, {compression::none, compression::none, compression::lz4, compression::zstd,
                           compression::gzip, compression::snappy});
  return out;
}

kafka_reader_options foreign_clients::draw_reader() {
  auto& knobs = world_.random().knobs;
  kafka_reader_options out;
  out.session = draw_kafka_session(world_, topics_);
  out.max_wait_ms = pick(knobs, {10, 500, 2000});
  out.bytes_max = pick(knobs, {4096, 1 << 20, 50 << 20});
  out.partition_bytes_max = pick(knobs, {1024, 100'000, 1 << 20});
  out.isolation = pick<int8_t>(knobs, {0, 1});
  return out;
}

// -- the clients ---

void foreign_clients::add_writers(int32_t count) {
  for (int32_t i = 0; i < count; ++i) {
    auto& in = add_program("kafka_writer");
    start_writer(in, draw_writer());
  }
}

void foreign_clients::add_short_writers(int32_t count) {
  for (int32_t i = 0; i < count; ++i) {
    auto& in = add_program("kafka_writer");
    auto options = draw_writer();
    options.short_lived = true;
    options.queue = {.idempotent = true, .in_flight_max = 5};
    options.acks = -1;
    options.pause_mean = 40 * millisecond;
    options.session.backoff_mean = 5 * millisecond;
    // It hears of a new leader while the old one still owes an answer, and before five batches are in flight.
    if (draw_kafka_style(world_.seed(), in.name()) == kafka_style::java)
      options.session.metadata_age = options.pause_mean = 300 * millisecond;
    start_writer(in, std::move(options));
  }
}

void foreign_clients::start_writer(program& in, kafka_writer_options options) {
  options.queue.style = draw_kafka_style(world_.seed(), in.name());
  if (options.queue.idempotent && options.queue.style == kafka_style::java)
    options.queue.in_flight_max = 5; // its default
  auto& made = *writers_.emplace_back(std::make_unique<kafka_writer>(in, history_, std::move(options)));
  in.loop().enter([&made] { made.start(); });
}

void foreign_clients::add_readers(int32_t count, bool undisturbed) {
  for (int32_t i = 0; i < count; ++i) {
    auto& in = add_program("kafka_reader");
    auto options = draw_reader();
    options.undisturbed = undisturbed;
    auto& made = *readers_.emplace_back(std::make_unique<kafka_reader>(in, history_, std::move(options)));
    in.loop().enter([&made] { made.start(); });
  }
}

void foreign_clients::add_hostile(int32_t count) {
  for (int32_t i = 0; i < count; ++i) {
    auto& in = add_program("hostile");
    hostile_options options;
    options.topics = topics_;
    options.node =
        std::next(world_.nodes().begin(), i % static_cast<int32_t>(world_.nodes().size()))->on().address();
    auto seed = world_.seed() ^ (uint64_t{crc32c(as_bytes(in.name()))} << 32);
    auto& made = *hostile_.emplace_back(std::make_unique<hostile>(in, options, seed));
    in.loop().enter([&made] { made.start(); });
  }
}

// -- the end ---

void foreign_clients::stop() {
  for (auto& writer : writers_)
    writer->stop();
}

size_t foreign_clients::open() const {
  size_t out = 0;
  for (auto& writer : writers_)
    out += writer->open();
  return out;
}

void foreign_clients::catch_up() {
  for (auto& reader : readers_)
    reader->catch_up();
}

std::optional<std::string> foreign_clients::behind() const {
  for (auto& reader : readers_)
    if (auto who = reader->behind()) return who;
  return std::nullopt;
}

} // namespace pessoa::sim
