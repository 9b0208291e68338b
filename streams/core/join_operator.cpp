// Joins two streams by key and time (S8).
#include "streams/core/operators.hpp"

namespace pessoa::streams {

namespace {

// A kept record is the entry at its side, key, time and a sequence number; `extra` says that it has found a match.
class stream_join_operator final : public timed_operator {
public:
  stream_join_operator(task_context& context, const detail::stream_join_node& node, store& state,
                       time_origins origins)
      : timed_operator(context, state, std::move(origins), node.within + node.grace), node_(node) {
    state.set_type(left_space, node.left);
    state.set_type(right_space, node.right);
    state.cache_latest();
  }

  void push(const element& record, size_t input) override {
    const bool is_left = input == 0;
    const void* value = (is_left ? node_.unwrap_left : node_.unwrap_right)(record.value);
    if (is_left && node_.keeps_unmatched && !record.key && value != nullptr)
      return emit(record, value, nullptr);
    if (!context_.admits(record.key, value)) return;
    if (record.time + node_.grace < observe(record.time))
      return late(record, is_left ? output::late : output::late_right);

    const bool matched = join_with_kept(record, value, is_left);
    append_sortable(record_key(from_, is_left ? left_space : right_space, *record.key, record.time),
                    sequence_++);
    const auto kept = state_.insert(from_);
    kept->time = record.time;
    kept->extra = matched ? 1 : 0;
    kept->value = (is_left ? node_.left : node_.right).copy(value);
    scheduled(state_.insert(index_key(record.time + node_.within + node_.grace + 1, from_)).key());
  }

private:
  static constexpr char left_space = 'l', right_space = 'r';
  static constexpr size_t key_suffix_bytes = 16;

  bool join_with_kept(const element& record, const void* value, bool is_left) {
    const char other_space = is_left ? right_space : left_space;
    const auto earliest = std::max<int64_t>(0, record.time - node_.within);
    record_key(from_, other_space, *record.key, earliest);
    record_key(until_, other_space, *record.key, record.time + node_.within + 1);
    bool matched = false;
    while (const auto other = state_.first_in(from_, until_, earliest)) {
      matched = true;
      const element result{record.key, nullptr, std::max(record.time, other->time), record.headers};
      emit(result, is_left ? value : other->value.get(), is_left ? other->value.get() : value);
      if (!is_left && node_.keeps_unmatched && std::exchange(other->extra, 1) == 0) state_.changed(other);
      from_.assign(other.key()) += '\0';
    }
    return matched;
  }

  void expire(store::slot entry, int64_t) override {
    const auto key = std::string_view{entry.key()}.substr(index_prefix_bytes);
    if (const auto kept =
            node_.keeps_unmatched && key.front() == left_space ? state_.find(key) : store::slot{};
        kept && kept->extra == 0)
      emit({key.substr(key_prefix_bytes, key.size() - key_prefix_bytes - key_suffix_bytes), nullptr,
            kept->time},
           kept->value.get(), nullptr);
    state_.erase(key);
    state_.erase(entry);
  }

  void emit(const element& result, const void* left, const void* right) const {
    forwarder out{*this, output::main, result};
    node_.join(left, right, out);
  }

  [[nodiscard]] bool holds_results() const override { return node_.keeps_unmatched; }

  static std::string& record_key(std::string& buffer, char space, std::string_view key, int64_t time) {
    begin_key(buffer, space, key);
    append_sortable(buffer, time);
    return buffer;
  }

  const detail::stream_join_node& node_;
  std::string from_, until_;
};

} // namespace

std::unique_ptr<timed_operator> make_stream_join(task_context& context, const detail::stream_join_node& node,
                                                 store& state, time_origins origins) {
  return std::make_unique<stream_join_operator>(context, node, state, std::move(origins));
}

} // namespace pessoa::streams
