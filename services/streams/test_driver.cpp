#include "pessoa/streams/test_driver.hpp"

#include "pessoa/streams/topology.hpp"
#include "schema/base/murmur2.hpp"
#include "services/streams/core/stage_keys.hpp"
#include "services/streams/core/task.hpp"

namespace pessoa::streams {

namespace {

constexpr size_t driver_rounds_max = 1'000'000;
constexpr size_t stored_entry_overhead = 160;

size_t stored_size(std::optional<std::string_view> key, std::optional<std::string_view> value) {
  return stored_entry_overhead + key.value_or("").size() + value.value_or("").size();
}

template <class T>
T or_throw(result<T> outcome) {
  if (!outcome) throw stopped{outcome.error()};
  return std::move(outcome).value();
}

class memory_state final : public committed_state {
public:
  [[nodiscard]] bool empty() const override { return entries_.empty(); }
  std::optional<std::string> get(std::string_view key) override {
    const auto found = entries_.find(key);
    return found == entries_.end() ? std::nullopt : std::optional{found->second};
  }
  void scan(std::string_view from, const visitor& visit) override {
    for (auto at = entries_.lower_bound(from); at != entries_.end() && visit(at->first, at->second);)
      ++at;
  }
  [[nodiscard]] uint64_t digest(std::string_view key, std::string_view value) const override {
    return std::hash<std::string_view>{}(key) + 3 * std::hash<std::string_view>{}(value);
  }
  void apply(const client::record_ref& change, std::optional<uint64_t> replaces) {
    const auto former = get(*change.key);
    PESSOA_ASSERT(replaces == (former ? std::optional{digest(*change.key, *former)} : std::nullopt));
    if (former) bytes -= stored_size(change.key, former);
    if (change.value) bytes += stored_size(change.key, change.value);
    if (change.value)
      entries_.insert_or_assign(std::string{*change.key}, std::string{*change.value});
    else
      entries_.erase(std::string{*change.key});
  }

  size_t bytes = 0;

private:
  std::map<std::string, std::string, std::less<>> entries_;
};

// The records of an input that are not committed yet.
struct memory_partition {
  std::deque<std::pair<int64_t, std::shared_ptr<const client::record>>> records;
  size_t fed = 0; // of those
  int64_t end = 0;
  bool is_behind = false;

  client::records take_unfed(std::string_view topic, int32_t partition) {
    std::vector<client::received> entries;
    std::vector<std::shared_ptr<const void>> owners;
    for (; fed < records.size(); ++fed) {
      const auto& [offset, record] = records[fed];
      entries.push_back(
          {topic, partition, offset, record->timestamp_ms.value_or(0), record->key, record->value, {}});
      for (const auto& header : record->headers)
        entries.back().headers.push_back({header.key, header.value});
      owners.push_back(record);
    }
    return {std::move(entries), std::move(owners)};
  }
};

} // namespace

class test_driver::runner {
public:
  runner(const topology& app, driver_options options)
      : plan_(or_throw(plan::make(app.internals()))), options_(std::move(options)) {
    if (options_.partitions < 1)
      throw stopped{with_remedy(ec::invalid_config,
                                joined("inputs cannot have ", options_.partitions, " partitions"),
                                "choose 1 or more")};
    for (size_t stage = 0; stage < plan_->stages.size(); ++stage) {
      for (const auto& input : plan_->stages[stage].inputs)
        inputs_[input.topic].resize(static_cast<size_t>(options_.partitions));
      for (int32_t partition = 0; partition < options_.partitions; ++partition)
        tasks_.push_back(
            {stage, partition, std::vector<memory_state>(plan_->stages[stage].stores.size()), nullptr});
    }
    restart();
  }

  void restart() {
    for (auto& [topic, partitions] : inputs_)
      for (auto& each : partitions)
        each.fed = 0;
    for (auto& each : tasks_) {
      std::vector<committed_state*> state;
      for (auto& store : each.state)
        state.push_back(&store);
      const auto& given = options_.settings;
      task_options wanted{plan_,
                          each.stage,
                          each.partition,
                          std::vector(plan_->stages.size(), options_.partitions),
                          given.on_bad_record,
                          given.close_when_idle};
      wanted.wait_after_idle = given.wait_after_idle;
      auto& keys = keys_[each.stage];
      if (auto scope = key_scope_of(*plan_, each.stage, {}); !keys && !scope.topics.empty())
        keys = std::make_shared<client::split_keys>(std::move(scope), options_.partitions);
      wanted.keys = keys;
      each.running = or_throw(task::open(std::move(wanted), state));
    }
    failure_.reset();
    count_tables();
  }

  memory_partition& find_input(const std::string& topic, int32_t partition) {
    const auto found = inputs_.find(topic);
    if (found == inputs_.end())
      throw stopped{with_remedy(ec::unknown_topic, "the topology does not read topic " + topic,
                                "send to one that read() names")};
    if (partition < 0 || partition >= options_.partitions)
      throw stopped{with_remedy(ec::unknown_partition,
                                joined("topic ", topic, " has no partition ", partition),
                                "raise driver_options::partitions")};
    return found->second[static_cast<size_t>(partition)];
  }

  void enqueue(const std::string& topic, client::record record, std::optional<int64_t> offset) {
    auto& into = find_input(topic, partition_of(record));
    into.end = std::max(into.end, offset.value_or(0));
    into.records.emplace_back(into.end++, std::make_shared<const client::record>(std::move(record)));
  }

  void process() {
    if (failure_) throw stopped{*failure_};
    for (size_t round = 0; round < driver_rounds_max; ++round) {
      bool worked = false;
      for (auto& each : tasks_)
        worked = step(each) || worked;
      if (!worked) return count_tables();
    }
    throw stopped{with_remedy(ec::invalid_argument, "the topology does not come to rest",
                              "do not write results back to their input for ever")};
  }

  void advance(std::chrono::milliseconds time) {
    process();
    now_ += time;
    process();
  }

  void finish() {
    process();
    for (const bool finishing : {true, false}) {
      for (auto& each : tasks_)
        each.running->set_finishing(finishing);
      process();
    }
  }

  std::vector<client::record> take(const std::string& topic) {
    if (!plan_->outputs.contains(topic) && topic != plan_->dead_letter_topic)
      throw stopped{with_remedy(ec::unknown_topic, "the topology does not write topic " + topic,
                                "ask for one that write() names")};
    return std::exchange(outputs_[topic], {});
  }

  [[nodiscard]] size_t stored_bytes() const {
    size_t bytes = 0;
    for (const auto& each : tasks_)
      for (const auto& store : each.state)
        bytes += store.bytes;
    for (const auto& [topic, partitions] : inputs_)
      for (const auto& each : partitions)
        for (const auto& [offset, record] : each.records)
          bytes += stored_size(record->key, record->value);
    return bytes;
  }

  streams::metrics totals;

private:
  struct memory_task {
    size_t stage;
    int32_t partition;
    std::vector<memory_state> state;
    std::unique_ptr<task> running;
  };

  [[nodiscard]] int32_t partition_of(const client::record& record) const {
    if (record.partition) return *record.partition;
    return record.key ? partition_of_key(as_bytes(*record.key), options_.partitions).value() : 0;
  }

  memory_partition& input_of(const memory_task& each, size_t index) {
    return inputs_.at(plan_->stages[each.stage].inputs[index].topic)[static_cast<size_t>(each.partition)];
  }

  bool step(memory_task& each) {
    const auto& inputs = plan_->stages[each.stage].inputs;
    for (size_t i = 0; i < inputs.size(); ++i)
      if (auto& input = each.running->input(i); input.empty()) {
        auto& from = input_of(each, i);
        input.feed(from.take_unfed(inputs[i].topic, each.partition), from.end,
                   from.is_behind ? std::nullopt : std::optional{now_}, now_);
      }
    const auto elapsed_ms = now_.time_since_epoch() / std::chrono::milliseconds{1};
    const auto memory = options_.settings.memory_bytes / 4;
    const auto steps =
        each.running->run(timestamp{options_.wall_ms.value_or(never / 8) + elapsed_ms},
                          {.steps = 10'000, .uncommitted_bytes = memory + 1, .cache_bytes = memory});
    const bool commits = (steps || each.running->intact()) && each.running->has_changes();
    if (commits) commit(each);
    for (const auto& [subject, message] : each.running->take_warnings())
      if (options_.settings.log && logged_.insert(subject).second) options_.settings.log(message);
    if (!steps) throw stopped{*(failure_ = steps.error())};
    return commits || *steps > 0;
  }

  void count_tables() {
    totals.lag = totals.missing_rows = 0;
    for (const auto& each : tasks_) {
      const auto status = each.running->tables();
      totals.lag += status.backlog;
      totals.missing_rows += status.missing_rows;
    }
  }

  void commit(memory_task& each) {
    const auto batch = each.running->prepare_commit();
    if (!batch) throw stopped{*(failure_ = batch.error())};
    std::vector<client::header_ref> headers;
    for (size_t i = 0; i < batch->changelog_begins.front(); ++i) {
      const auto& topic = *batch->records.address_of(i).topic;
      const auto written = batch->records.record(i, headers);
      auto record =
          client::received{topic, 0, 0, written.timestamp_ms.value_or(0), written.key, written.value, headers}
              .to_record();
      record.partition = written.partition;
      if (inputs_.contains(topic)) enqueue(topic, record, {});
      if (!is_internal_topic_of(plan_->application(), topic)) outputs_[topic].push_back(std::move(record));
    }
    for (size_t store = 0; store < each.state.size(); ++store)
      for (auto i = batch->changelog_begins[store]; i < batch->changelog_begins[store + 1]; ++i)
        each.state[store].apply(batch->records.record(i, headers), batch->records.address_of(i).replaces);
    for (size_t i = 0; i < batch->positions.size(); ++i)
      for (auto& input = input_of(each, i);
           input.fed > 0 && input.records.front().first < batch->positions[i]; --input.fed)
        input.records.pop_front();
    batch->counts.add_to(totals);
  }

  std::shared_ptr<const plan> plan_;
  driver_options options_;
  std::map<std::string, std::vector<memory_partition>> inputs_;
  std::map<std::string, std::vector<client::record>> outputs_;
  std::vector<memory_task> tasks_;
  std::map<size_t, std::shared_ptr<client::split_keys>> keys_; // by stage
  std::set<std::string> logged_;                               // subjects
  instant now_{};
  std::optional<error> failure_; // until restart()
};

test_driver::test_driver(const topology& app, driver_options options)
    : runner_(std::make_unique<runner>(app, std::move(options))) {}
test_driver::~test_driver() = default;

void test_driver::enqueue(const std::string& topic, client::record record, std::optional<int64_t> offset) {
  runner_->enqueue(topic, std::move(record), offset);
}
void test_driver::process() { runner_->process(); }
void test_driver::set_behind(const client::topic_partition& at, bool is_behind) {
  runner_->find_input(at.topic, at.partition).is_behind = is_behind;
}
size_t test_driver::waiting_records(const client::topic_partition& at) const {
  return runner_->find_input(at.topic, at.partition).records.size();
}
void test_driver::advance(std::chrono::milliseconds time) { runner_->advance(time); }
void test_driver::finish() { runner_->finish(); }
void test_driver::restart() { runner_->restart(); }
std::vector<client::record> test_driver::records(const std::string& topic) { return runner_->take(topic); }
const metrics& test_driver::metrics() const { return runner_->totals; }
size_t test_driver::stored_bytes() const { return runner_->stored_bytes(); }

} // namespace pessoa::streams
