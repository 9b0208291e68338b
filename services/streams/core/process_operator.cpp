// Calls a user's function with one state value and one timer for each key.
#include "services/streams/core/operators.hpp"

namespace pessoa::streams {

namespace {

// A key's entry has its state, and in `extra` whether `time` is a timer.
class process_operator final : public timed_operator {
public:
  process_operator(task_context& context, const detail::process_node& node, store& state,
                   time_origins origins)
      : timed_operator(context, state, std::move(origins), 0), node_(node) {
    state.set_type(state_space, node.type);
  }

  // A timer that fell due before the record fires first: otherwise the record could move it, and hide a timeout.
  void push(const element& record, size_t) override {
    const void* value = node_.unwrap(record.value);
    if (!context_.admits(record.key, value)) return;
    const auto due_by = std::min(observe(record.time), record.time);
    for (auto timer = timer_of(*record.key); timer <= due_by; timer = timer_of(*record.key))
      call({record.key, nullptr, timer});
    call({record.key, value, record.time, record.headers});
  }

private:
  static constexpr char state_space = 'v';
  static constexpr int64_t timer_ms_max = 253'402'300'799'999; // the end of the year 9999

  void expire(store::slot entry, int64_t due) override {
    const auto key = entry.key().substr(index_prefix_bytes);
    if (timer_of(key) == due)
      call({key, nullptr, due});
    else
      state_.erase(entry);
  }

  void call(const element& record) {
    const auto entry = state_.put(state_key(*record.key));
    const auto before = entry->extra != 0 ? entry->time : never;
    const bool fires = record.value == nullptr;
    auto timer = fires ? never : before;
    forwarder out{*this, output::main, record};
    node_.apply({*record.key, record.value, record.time, entry->value, timer, out});
    if (timer != never && (timer < 0 || timer > timer_ms_max))
      throw std::invalid_argument{
          joined("a timer of ", node_.name, " was set to ", timer, " ms, outside the years 1970 to 9999")};
    if (fires && timer <= before)
      throw std::invalid_argument{"a timer of " + node_.name + " was set no later than the one that fired"};
    if (timer != before) move_timer(*record.key, before, timer);
    entry->extra = timer != never ? 1 : 0;
    entry->time = timer != never ? timer : 0;
    if (!entry->value && timer == never) state_.erase(entry);
  }

  void move_timer(std::string_view key, int64_t from, int64_t to) {
    if (const auto old = from != never ? state_.find(index_key(from, key)) : store::slot{}) {
      state_.erase(old);
      unscheduled();
    }
    if (to != never) scheduled(state_.insert(index_key(to, key)).key());
  }

  int64_t timer_of(std::string_view key) {
    const auto entry = state_.find(state_key(key));
    return entry && entry->extra != 0 ? entry->time : never;
  }

  const std::string& state_key(std::string_view key) { return key_.assign(1, state_space).append(key); }

  // A timer may set the next one for ever, so the end of the input fires none.
  [[nodiscard]] bool holds_results() const override { return !context_.finishing; }

  const detail::process_node& node_;
  std::string key_;
};

} // namespace

std::unique_ptr<timed_operator> make_process(task_context& context, const detail::process_node& node,
                                             store& state, time_origins origins) {
  return std::make_unique<process_operator>(context, node, state, std::move(origins));
}

} // namespace pessoa::streams
