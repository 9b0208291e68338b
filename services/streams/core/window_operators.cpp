// Aggregates over tumbling and hopping windows, and over sessions (S4 to S6).
#include "services/streams/core/operators.hpp"

namespace pessoa::streams {

namespace {

constexpr int64_t day_ms = 86'400'000;

// The index is the state: a window is the entry at its closing time and key.
class window_operator final : public timed_operator {
public:
  window_operator(task_context& context, const detail::aggregate_node& node, store& state,
                  time_origins origins)
      : timed_operator(context, state, std::move(origins),
                       node.size + node.grace + (node.calendar ? day_ms : 0)),
        node_(node) {
    state.set_type('x', node.type);
  }

  void push(const element& record, size_t) override {
    const void* value = node_.unwrap(record.value);
    if (!context_.admits(record.key, value)) return;
    const auto now = observe(record.time);
    bool entered = false;
    const auto position = position_of(record.time);
    auto end = no_time;
    for (auto start = first_start(position); start <= position; start += node_.advance) {
      // Where a calendar skips a day, two windows can end together.
      const auto previous_end = std::exchange(end, time_at(start + node_.size));
      if (end == previous_end || end + node_.grace <= now) continue;
      entered = true;
      const auto window = state_.put(index_key(end + node_.grace, *record.key));
      if (!window->value) {
        window->value = node_.initial();
        scheduled(window.key());
      }
      node_.add(window->value.get(), value);
      window->time = std::max(window->time, record.time);
      emit(output::updates, {record.key, window->value.get(), window->time, record.headers}, end);
    }
    if (!entered) late(record);
  }

private:
  // Windows lie on a scale on which every day has 24 hours. Without a calendar, that is time itself.
  [[nodiscard]] int64_t position_of(int64_t time) const {
    return node_.calendar ? node_.calendar->day_of(time) * day_ms : time;
  }
  [[nodiscard]] int64_t time_at(int64_t position) const {
    return node_.calendar ? node_.calendar->start_of(position / day_ms) : position;
  }
  [[nodiscard]] int64_t first_start(int64_t position) const {
    return std::max<int64_t>(0, position - node_.size + node_.advance) / node_.advance * node_.advance;
  }

  void expire(store::slot window, int64_t due) override {
    const auto key = std::string_view{window.key()}.substr(index_prefix_bytes);
    emit(output::main, {key, window->value.get(), window->time}, due - node_.grace);
    state_.erase(window);
  }

  void emit(output to, const element& result, int64_t end) const {
    if (edges(to).empty()) return;
    forwarder out{*this, to, result};
    node_.emit_windowed(time_at(first_start(position_of(end - 1))), end, result.value, out);
  }

  [[nodiscard]] bool holds_results() const override { return !edges(output::main).empty(); }

  const detail::aggregate_node& node_;
};

// A session is the entry at its key and last time, with its first time in `time`. The index has an entry at or before the
// closing time of each key's oldest session; it is not moved for every record.
class session_operator final : public timed_operator {
public:
  session_operator(task_context& context, const detail::aggregate_node& node, store& state,
                   time_origins origins)
      : timed_operator(context, state, std::move(origins), node.size + node.grace), node_(node),
        gap_(node.size) {
    state.set_type(session_space, node.type);
  }

  void push(const element& record, size_t) override {
    const void* value = node_.unwrap(record.value);
    if (!context_.admits(record.key, value)) return;
    const auto now = observe(record.time);
    // Sessions lie more than a gap apart, so a record reaches at most two.
    auto reached_from = [&](int64_t last) {
      const auto found = first_session(*record.key, last);
      return found && found->time <= record.time + gap_ ? found : store::slot{};
    };
    auto session = reached_from(std::max<int64_t>(0, record.time - gap_));
    const auto later =
        session && last_of(session) < record.time ? reached_from(last_of(session) + 1) : store::slot{};
    const auto last = later ? last_of(later) : std::max(record.time, session ? last_of(session) : 0);
    if (closing_time(last) <= now) return late(record);

    const auto first = session ? std::min(session->time, record.time) : record.time;
    auto total = session ? std::move(session->value) : node_.initial();
    if (later) node_.merge(total.get(), later->value.get());
    node_.add(total.get(), value);
    if (!session) schedule(*record.key, last);
    if (session && last_of(session) != last) state_.erase(std::exchange(session, later));
    if (!session) session = state_.insert(session_key(from_, *record.key, last));
    session->time = first;
    session->value = std::move(total);
    state_.changed(session);
  }

private:
  static constexpr char session_space = 's';

  void expire(store::slot entry, int64_t due) override {
    const auto key = entry.key().substr(index_prefix_bytes);
    state_.erase(entry);
    auto session = first_session(key, 0);
    if (session && closing_time(last_of(session)) <= due) {
      const auto last = last_of(session);
      forwarder out{*this, output::main, {key, nullptr, last}};
      node_.emit_windowed(session->time, last, session->value.get(), out);
      state_.erase(session);
      session = first_session(key, last);
    }
    if (session) schedule(key, last_of(session));
  }

  [[nodiscard]] bool holds_results() const override { return !edges(output::main).empty(); }
  [[nodiscard]] int64_t closing_time(int64_t last) const { return last + gap_ + node_.grace + 1; }
  static int64_t last_of(store::slot session) {
    return read_sortable(session.key(), session.key().size() - 8);
  }

  static const std::string& session_key(std::string& buffer, std::string_view key, int64_t last) {
    begin_key(buffer, session_space, key);
    append_sortable(buffer, last);
    return buffer;
  }
  store::slot first_session(std::string_view key, int64_t last_from) {
    return state_.first_in(session_key(from_, key, last_from), session_key(until_, key, never));
  }
  void schedule(std::string_view key, int64_t last) {
    scheduled(state_.put(index_key(closing_time(last), key)).key());
  }

  const detail::aggregate_node& node_;
  int64_t gap_;
  std::string from_, until_;
};

} // namespace

std::unique_ptr<timed_operator> make_windows(task_context& context, const detail::aggregate_node& node,
                                             store& state, time_origins origins) {
  return std::make_unique<window_operator>(context, node, state, std::move(origins));
}

std::unique_ptr<timed_operator> make_sessions(task_context& context, const detail::aggregate_node& node,
                                              store& state, time_origins origins) {
  return std::make_unique<session_operator>(context, node, state, std::move(origins));
}

} // namespace pessoa::streams
