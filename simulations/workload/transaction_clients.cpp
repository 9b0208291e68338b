#include "simulations/workload/transaction_clients.hpp"

#include "schema/base/joined.hpp"
#include "simulations/workload/foreign_clients.hpp"

namespace pessoa::sim {

namespace {

constexpr world_time restart_allowance = 20 * second; // after the last crash

} // namespace

program& transaction_clients::add_program(const std::string& name) {
  auto& on = world_.add_machine(joined("10.0.6.", programs_.size() + 1));
  return *programs_.emplace_back(std::make_unique<program>(world_, on, name));
}

kafka_session_options transaction_clients::draw_session() {
  return draw_kafka_session(world_, {kept_topic, compacted_transactions_topic, trimmed_topic});
}

void transaction_clients::add_writer(protocol speaks, const transaction_writer_options& writer) {
  const auto name = writer.id + (writer.rival ? " rival" : " producer");
  protocols_.push_back(speaks);
  auto add = [&](program& in, std::unique_ptr<transaction_client> client) {
    return writers_
        .emplace_back(std::make_unique<transaction_writer>(in, history_, writer, std::move(client)))
        .get();
  };
  if (speaks == protocol::native) {
    auto& in = options_.add_process(name, {{"transactional.id", writer.id},
                                           {"transaction.timeout.ms", joined(writer.timeout / millisecond)}});
    return in.connect(
        [made = add(in, std::make_unique<native_transactions>(in, history_))] { made->start(); });
  }
  auto& in = add_program(name);
  in.loop().enter([&] {
    add(in, std::make_unique<kafka_transactions>(in, past_, history_, draw_session(), writer,
                                                 speaks == protocol::kafka_version_2))
        ->start();
  });
}

void transaction_clients::start() {
  auto& knobs = world_.random().knobs;
  const std::pair<protocol, int32_t> kinds[] = {{protocol::native, options_.native},
                                                {protocol::kafka_old, options_.kafka_old},
                                                {protocol::kafka_version_2, options_.kafka_version_2}};
  for (const auto& [speaks, count] : kinds)
    for (int32_t i = 0; i < count; ++i) {
      transaction_writer_options writer{joined("txn", ids_.size() + 1), options_.partitions,
                                        between(knobs, 3 * second, timeout_max)};
      ids_.push_back(writer.id);
      add_writer(speaks, writer);
      writer.rival = chance(knobs, 30);
      if (writer.rival) add_writer(kinds[knobs.below(std::size(kinds))].first, writer);
    }
  auto& native = options_.add_process("committed reader", {});
  reader_ = std::make_unique<committed_reader>(native, history_, options_.partitions);
  native.connect([this] { reader_->follow(); });
  auto& in = add_program("kafka committed reader");
  in.loop().enter([&] {
    kafka_reader_ = std::make_unique<kafka_committed_reader>(in, past_, history_, draw_session(),
                                                             options_.partitions, options_.reads_uncommitted);
  });
}

void transaction_clients::stop() {
  for (const auto& writer : writers_)
    writer->stop();
}

std::optional<std::string> transaction_clients::open() const {
  for (const auto& writer : writers_)
    if (!writer->finished())
      return "a producer of " + writer->id() + " has not finished its last transaction";
  return std::nullopt;
}

std::set<std::string> transaction_clients::kinds_that_committed() const {
  std::set<std::string> out;
  for (size_t i = 0; i < writers_.size(); ++i)
    if (writers_[i]->has_committed())
      out.insert(protocols_[i] == protocol::native      ? "transactors"
                 : protocols_[i] == protocol::kafka_old ? "kafka_old_transactors"
                                                        : "kafka_transactors");
  return out;
}

void transaction_clients::end() {
  writers_.clear();
  protocols_.clear();
  reader_.reset();
  kafka_reader_.reset();
  programs_.clear();
}

void transaction_clients::look(client_process& in, std::function<void()> done) {
  reader_ = std::make_unique<committed_reader>(in, history_, options_.partitions);
  reader_->read_to_end(world_.now() + open_max + restart_allowance,
                       [this, &in, done = std::move(done)] { read_counters(in, 0, done); });
}

void transaction_clients::read_counters(client_process& in, size_t index, const std::function<void()>& done) {
  if (index == ids_.size()) {
    history_.check_end(counters_, reader_->newest());
    return done();
  }
  read_stable_counter(in, ids_[index], [this, &in, index, done](int64_t value) {
    counters_[ids_[index]] = value;
    read_counters(in, index + 1, done);
  });
}

} // namespace pessoa::sim
