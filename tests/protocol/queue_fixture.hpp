// The dispatcher of the queue "q" for partition 0 of topic "t", with a real coordinator and logs in memory.
#pragma once

#include "protocol/queue/dispatcher.hpp"
#include "schema/batch/record_page.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/group_fixture.hpp"

namespace pessoa::test {

using offsets = std::vector<int64_t>;
using p::acknowledge_type;
using p::queue_error;

class queue_world : private p::queue_cluster {
public:
  static inline const topic_id dead_topic{{2}};

  group_world coordinator;
  std::optional<p::dispatcher> dispatcher;
  leader_epoch epoch{1};
  offset first_offset{0};
  std::vector<std::vector<uint8_t>> batches; // of the partition
  std::map<int32_t, offset> epoch_ends;
  std::vector<decoded_record> letters;
  bool has_dead_topic = true;
  p::access_state rights;
  std::vector<std::string> created_topics;
  p::queue_memory memory; // of the node
  // Tasks for which it says so wait for release_tasks().
  std::function<bool(const p::queue_task&)> holds = [](const p::queue_task& /*task*/) { return false; };
  bool loses_letter_answers = false;

  explicit queue_world(share_settings settings = {}) {
    coordinator.topics.set("t", 1);
    // Failing records come back at once, and die soon and without letters.
    settings.insert({{"share.delivery.count.limit", "5"},
                     {"share.retry.backoff.ms", "0"},
                     {dead_letter_topic_setting, ""},
                     {dead_letter_copy_setting, "false"}});
    configure(std::move(settings));
    restart();
  }

  template <class Request>
  static bool is_call(const p::queue_task& task) {
    const auto* call = std::get_if<p::call_node>(&task.what);
    return call != nullptr && std::holds_alternative<Request>(call->what);
  }

  void configure(share_settings changes, letter_chooser caller = {}) {
    coordinator.ask<peer::queue_answer>(p::share_request{
        "q",
        peer::queue_request{peer::configure_queue{std::move(changes), false, false, std::move(caller)}}});
  }
  // A new leader, whose dispatcher knows nothing.
  void restart() {
    epoch_ends.try_emplace(epoch.value(), log_end());
    epoch = leader_epoch{epoch.value() + 1};
    dispatcher.emplace("q", node_id{1}, static_cast<const p::queue_cluster&>(*this), memory, coordinator.now);
    waiting_.clear();
    epochs_.clear();
  }

  // One batch. Each character is a record's key; '-' is a null key.
  void produce(std::string_view keys, compression codec = compression::none) {
    batch_builder builder{codec};
    const std::string value(100, 'v');
    for (size_t i = 0; i < keys.size(); ++i)
      builder.add({timestamp{1}, keys[i] == '-' ? std::nullopt : std::optional{as_bytes(keys.substr(i, 1))},
                   as_bytes(value)});
    auto batch = builder.finish();
    stamp_batch(batch.data(), log_end(), epoch);
    batches.push_back(std::move(batch));
    run();
  }
  [[nodiscard]] offset log_end() const {
    return batches.empty() ? offset{0} : parse_batch_header(batches.back()).value().next_offset();
  }

  // -- workers. Each has one connection, numbered by its name's first character ---
  p::request_id send(const std::string& worker, p::worker_request asked) {
    asked.worker = worker;
    if (asked.epoch != p::worker_request::closes && !asked.is_native()) asked.epoch = epochs_[worker]++;
    dispatcher->set_time(coordinator.now, coordinator.wall);
    dispatcher->handle(++last_request_, asked, static_cast<uint64_t>(worker.front()));
    run();
    return last_request_;
  }
  p::request_id send_fetch(const std::string& worker, size_t records, size_t bytes = SIZE_MAX) {
    p::worker_request asked;
    asked.added = {at(0)};
    asked.fetch = {records, bytes};
    asked.wait_until = coordinator.now + 10ms;
    return send(worker, std::move(asked));
  }
  p::request_id send_acknowledgement(const std::string& worker, acknowledge_type type, int64_t first,
                                     int64_t last) {
    p::worker_request asked;
    asked.acknowledgements[at(0)] = {{offset{first}, offset{last}, type}};
    return send(worker, std::move(asked));
  }
  [[nodiscard]] bool answered(p::request_id id) const { return answers_.contains(id); }
  p::partition_answer answer_of(p::request_id id) {
    REQUIRE(answered(id));
    REQUIRE(answers_.at(id).error == queue_error::none);
    return answers_.at(id).partitions[at(0)];
  }

  // Checks that the acquired ranges name the records in the batches.
  offsets fetch(const std::string& worker, size_t records = 100, size_t bytes = SIZE_MAX) {
    const auto id = send_fetch(worker, records, bytes);
    if (!answered(id)) pass(10ms);
    last_fetched = answer_of(id);
    offsets acquired, present;
    for (const auto& range : last_fetched.acquired)
      for (auto each = range.first; each <= range.last; ++each)
        acquired.push_back(each.value());
    const auto page = read_record_page(last_fetched.batches, offset{0}, {}).value();
    for (const auto& record : page.records)
      present.push_back(record.at.value());
    REQUIRE(acquired == present);
    return acquired;
  }
  p::partition_answer last_fetched;

  queue_error acknowledge(const std::string& worker, acknowledge_type type, int64_t first,
                          int64_t last = -1) {
    return answer_of(send_acknowledgement(worker, type, first, std::max(first, last))).acknowledge_error;
  }
  void crash(const std::string& worker) {
    epochs_.erase(worker);
    dispatcher->lose_connection(static_cast<uint64_t>(worker.front()));
    run();
  }
  void close(const std::string& worker) {
    p::worker_request asked;
    asked.epoch = p::worker_request::closes;
    REQUIRE(answered(send(worker, asked)));
    epochs_.erase(worker);
  }

  void pass(duration span) {
    for (const auto end = coordinator.now + span; coordinator.now < end; run())
      coordinator.pass(std::clamp<instant>(dispatcher->next_deadline(), coordinator.now + 1ms, end)
                       - coordinator.now);
  }
  void release_tasks() {
    holds = [](const p::queue_task& /*task*/) { return false; };
    run();
  }
  queue_progress stored_progress() {
    for (auto record = coordinator.log.rbegin(); record != coordinator.log.rend(); ++record)
      if (record->key.front() == static_cast<uint8_t>(group_record_kind::queue_progress))
        return decode_queue_progress(
                   std::get<progress_changed>(decode_group_record(record->key, *record->value).value())
                       .progress)
            .value();
    return {};
  }

private:
  using task_value = p::task_value;

  [[nodiscard]] metadata_index index() const override { return metadata_index{1}; }
  [[nodiscard]] leadership find(const partition_key& /*partition*/) const override {
    return {queue_error::none, epoch, 1};
  }
  [[nodiscard]] offset log_start(const partition_key& /*partition*/) const override { return first_offset; }
  [[nodiscard]] std::string name_of(const topic_id& topic) const override {
    return topic == topic_t ? "t" : topic == dead_topic && has_dead_topic ? "dead" : "";
  }
  [[nodiscard]] const p::access_state& access() const override { return rights; }
  [[nodiscard]] int32_t feature_level() const override { return newest_feature_level; }
  [[nodiscard]] result<topic_id> dead_letter_target(const std::string& name) const override {
    if (name == "dead" && has_dead_topic) return dead_topic;
    return error{ec::unknown_topic, "there is no topic " + name};
  }

  void run() {
    for (bool has_moved = true; has_moved;) {
      dispatcher->set_time(coordinator.now, coordinator.wall);
      auto effects = dispatcher->take_effects();
      for (auto& [id, answer] : effects.answers)
        REQUIRE(answers_.emplace(id, answer).second);
      waiting_.insert(waiting_.end(), effects.tasks.begin(), effects.tasks.end());
      has_moved = run_next_task();
    }
  }

  bool run_next_task() {
    const auto next = std::ranges::find_if(waiting_, [this](const p::queue_task& task) {
      const auto* read = std::get_if<p::read_from_log>(&task.what);
      return !holds(task) && (read == nullptr || !read->waits || read->from < log_end());
    });
    if (next == waiting_.end()) return false;
    const auto task = std::move(*next);
    waiting_.erase(next);
    dispatcher->on_outcome(task.id, task.partition,
                           std::visit([this](const auto& what) { return outcome_of(what); }, task.what));
    return true;
  }

  p::task_outcome outcome_of(const p::call_node& call) {
    if (const auto* append = std::get_if<peer::append_letters>(&call.what))
      return append_letters(append->batch);
    auto answer = coordinator.answers.extract(coordinator.send(p::share_request{"q", call.what})).mapped();
    if (const auto* refused = std::get_if<p::group_refused>(&answer)) return refused->why;
    return task_value{std::get<peer::queue_answer>(answer)};
  }
  p::task_outcome outcome_of(const p::find_position& wanted) {
    using place = p::find_position::place;
    if (wanted.at != place::epoch_end)
      return task_value{wanted.at == place::start ? first_offset : log_end()};
    const auto found = epoch_ends.find(wanted.epoch.value());
    return task_value{found != epoch_ends.end() ? found->second : no_offset};
  }
  p::task_outcome outcome_of(const p::read_from_log& read) {
    if (read.from < first_offset) return error{ec::offset_out_of_range, "removed"};
    for (const auto& batch : batches)
      if (parse_batch_header(batch).value().next_offset() > read.from)
        return task_value{p::batches_read{bytes::copy(batch)}};
    return task_value{p::batches_read{}};
  }
  static p::task_outcome outcome_of(const std::variant<list_due_jobs, count_jobs>& /*wanted*/) {
    return error{ec::internal, "this topic has no index"};
  }
  p::task_outcome outcome_of(const p::create_letter_topic& wanted) {
    created_topics.push_back(wanted.name);
    has_dead_topic = true;
    return task_value{std::monostate{}};
  }
  p::task_outcome outcome_of(const p::allocate_producer& /*wanted*/) {
    return task_value{producer_id{++last_producer_}};
  }

  p::task_outcome append_letters(const bytes& batch) {
    const auto header = validate_batch(batch, {}).value().header;
    if (appended_.emplace(header.producer, header.base_sequence, header.record_count).second) {
      const auto page = read_record_page(batch, offset{0}, {}).value();
      letters.insert(letters.end(), page.records.begin(), page.records.end());
    }
    if (loses_letter_answers) return error{ec::unknown_result, "the answer was lost"};
    return task_value{peer::queue_answer{peer::partition_bounds{no_offset, offset{std::ssize(letters)}}}};
  }

  std::vector<p::queue_task> waiting_;
  std::map<std::string, int32_t> epochs_;
  std::map<p::request_id, p::worker_answer> answers_;
  p::request_id last_request_ = 0;
  int64_t last_producer_ = 0;
  std::set<std::tuple<producer_id, int32_t, int32_t>> appended_;
};

inline std::string header_of(const decoded_record& letter, const std::string& name) {
  const auto found = std::ranges::find(letter.headers, "__dlq.errors." + name, &decoded_record::header::key);
  return found != letter.headers.end() ? found->value.value_or("") : "";
}

} // namespace pessoa::test
