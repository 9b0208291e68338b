#include "simulations/workload/memory_connectors.hpp"

#include "schema/base/joined.hpp"
#include "simulations/workload/worker_hosts.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr const char* entries_topic = "entries";
constexpr world_time entry_interval = 40 * millisecond;

bool is_refused(int64_t entry) { return entry % 37 == 5; }
int64_t next_accepted(int64_t entry) { return is_refused(entry) ? entry + 1 : entry; }
size_t log_of(const client::received& record) { return std::stoul(std::string{record.key.value_or("")}); }
int64_t entry_of(const client::received& record) {
  return std::stoll(std::string{record.value.value_or("")});
}

} // namespace

int64_t memory_systems::log_end() const { return calm_since_.value_or(world_.now()) / entry_interval; }

bool memory_systems::fails() { return !calm_since_ && chance(world_.random().faults, 2); }

class memory_systems::log_source final : public connect::source {
public:
  explicit log_source(memory_systems& of) : of_(of) {}
  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }

  connect::result<void> open(const connect::source_task& task, const connect::positions& committed) override {
    number_ = task.number;
    next_ = std::max(own().confirmed, committed.contains("next") ? std::stol(committed.at("next")) : 0);
    return {};
  }

  connect::result<connect::source_batch> read(size_t bytes, std::chrono::milliseconds /*wait*/) override {
    if (of_.fails()) return connect::unavailable("the log does not answer");
    connect::source_batch batch;
    batch.topics.push_back(
        {entries_topic,
         static_cast<int32_t>(of_.logs_.size()),
         std::nullopt,
         {{"retention.ms", "-1"}, {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}});
    batch.caught_up = next_ >= of_.log_end();
    for (; next_ < of_.log_end() && batch.bytes < bytes; ++next_)
      batch.add({entries_topic,
                 {.key = std::to_string(number_), .value = std::to_string(next_), .partition = number_}});
    if (!batch.caught_up) batch.positions["next"] = std::to_string(next_);
    return batch;
  }

  void committed(const connect::position_changes& stored) override {
    own().confirmed = std::max(own().confirmed, std::stol(stored.at("next").value_or("0")));
  }

private:
  log& own() { return of_.logs_.at(static_cast<size_t>(number_)); }

  memory_systems& of_;
  int32_t number_ = 0;
  int64_t next_ = 0;
};

class memory_systems::offset_sink final : public connect::sink {
public:
  explicit offset_sink(memory_systems& of) : of_(of) {}
  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }
  [[nodiscard]] connect::batch_limits limits() const override {
    return {200, std::chrono::milliseconds{300}};
  }

  connect::result<std::optional<int64_t>> open(const connect::sink_partition& partition) override {
    return std::optional{
        of_.stored_offsets_.try_emplace(partition.index, partition.group_offset).first->second};
  }

  connect::result<connect::rejections> write(const connect::sink_batch& batch) override {
    auto& offset = of_.stored_offsets_.at(batch.of.index);
    if (offset != batch.from) return connect::unavailable("another worker has written");
    const auto bad = std::ranges::find_if(batch.records, is_refused, entry_of);
    if (bad != batch.records.end()) {
      const auto index = static_cast<size_t>(bad - batch.records.begin());
      return connect::rejections{
          {entry_of(*bad) % 2 == 0 ? std::optional{index} : std::nullopt, "it is refused"}};
    }
    for (const auto& record : batch.records) {
      auto& next = of_.logs_.at(log_of(record)).stored;
      if (entry_of(record) != next_accepted(next))
        of_.world_.fail(exact, joined("the sink with offsets got entry ", entry_of(record), " of log ",
                                      log_of(record), " instead of ", next_accepted(next)));
      next = entry_of(record) + 1;
      ++of_.arrived_;
    }
    offset = batch.next;
    if (of_.fails()) return connect::unavailable("the answer was lost");
    return connect::rejections{};
  }

private:
  memory_systems& of_;
};

class memory_systems::plain_sink final : public connect::sink {
public:
  explicit plain_sink(memory_systems& of) : of_(of) {}
  [[nodiscard]] std::string guarantee() const override { return "at least once"; }

  connect::result<connect::rejections> write(const connect::sink_batch& batch) override {
    if (of_.fails()) return connect::unavailable("the destination does not answer");
    for (const auto& record : batch.records) {
      auto& from = of_.logs_.at(log_of(record));
      const auto entry = entry_of(record);
      const bool is_dead = record.topic != entries_topic;
      if (is_dead ? !is_refused(entry) : entry > from.repeated)
        of_.world_.fail(exact, joined("topic ", record.topic, " gave entry ", entry, " of log ",
                                      log_of(record), is_dead ? ", which is good" : " after a gap"));
      if (is_dead)
        from.dead.insert(entry);
      else
        from.repeated = std::max(from.repeated, entry + 1);
    }
    return connect::rejections{};
  }

private:
  memory_systems& of_;
};

std::vector<std::shared_ptr<const connect::definition>> memory_systems::definitions() {
  using connect::definition;
  const auto plain = [this] { return std::make_unique<plain_sink>(*this); };
  return {std::make_shared<definition>(
              definition{.name = source_name,
                         .type = "source log",
                         .make_source = [this] { return std::make_unique<log_source>(*this); },
                         .tasks = static_cast<int32_t>(logs_.size())}),
          std::make_shared<definition>(
              definition{.name = "once",
                         .type = "sink offsets",
                         .make_sink = [this] { return std::make_unique<offset_sink>(*this); },
                         .topics = {entries_topic},
                         .on_bad_record = connect::bad_record_policy::dead_letter}),
          std::make_shared<definition>(
              definition{.name = "repeats",
                         .type = "sink plain",
                         .make_sink = plain,
                         .topics = {entries_topic, connect::definition{"once"}.dead_letter_topic()}})};
}

std::optional<std::string> memory_systems::missing() const {
  for (size_t i = 0; i < logs_.size(); ++i) {
    const auto& each = logs_[i];
    if (const auto next = std::min(next_accepted(each.stored), each.repeated); next < log_end())
      return joined("entry ", next, " of log ", i);
    for (int64_t entry = 0; entry < log_end(); ++entry)
      if (is_refused(entry) && !each.dead.contains(entry))
        return joined("the dead letter for entry ", entry, " of log ", i);
  }
  return std::nullopt;
}

} // namespace pessoa::sim
