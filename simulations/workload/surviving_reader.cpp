#include "simulations/workload/surviving_reader.hpp"

namespace pessoa::sim {

surviving_reader::surviving_reader(std::unique_ptr<client_process> in, client::topic_partition at,
                                   topic_id topic)
    : process_(std::move(in)), at_(std::move(at)), topic_(topic) {
  process_->connect([this] { begin(survivor_); });
}

surviving_reader::~surviving_reader() {
  process_->end();
  process_->loop().enter([this] {
    survivor_.consumer.reset();
    newcomer_.consumer.reset();
  });
}

void surviving_reader::begin(reading& by) {
  by.consumer = std::make_shared<client::consumer_engine>(process_->core(), process_->config());
  process_->core()->add(by.consumer);
  by.consumer->assign({{at_, topic_}});
  look(by);
}

void surviving_reader::look(reading& by) {
  for (auto got = by.consumer->take(); got && !got->empty(); got = by.consumer->take())
    for (const auto& record : *got)
      by.values[record.offset] = record.value.value_or("");
  process_->after(50 * millisecond, [this, &by] { look(by); });
}

void surviving_reader::pause() {
  if (!survivor_.consumer) return;
  process_->loop().enter([this] {
    survivor_.consumer->pause(at_, true).value();
    // As a loop does that is left early.
    if (!survivor_.values.empty()) survivor_.consumer->seek(at_, survivor_.values.rbegin()->first).value();
  });
}

void surviving_reader::resume() {
  if (!survivor_.consumer) return;
  process_->loop().enter([this] {
    survivor_.consumer->pause(at_, false).value();
    begin(newcomer_);
  });
}

std::optional<int64_t> surviving_reader::first_missed() const {
  for (const auto& [at, value] : newcomer_.values)
    if (const auto read = survivor_.values.find(at); read == survivor_.values.end() || read->second != value)
      return at;
  return std::nullopt;
}

} // namespace pessoa::sim
