// Joins two streams by key and time (S8).
#include "services/streams/core/operators.hpp"

namespace pessoa::streams {

namespace {

// Kept records are ordered by segments of time, so that they expire without an index. Within a segment, a record is the entry at its
// side, key, time and a sequence number; `extra` says that it has found a match. Only those that a left join may have to emit are
// in the index.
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
    if (is_left && node_.keeps_unmatched && !matched)
      scheduled(state_.insert(index_key(record.time + node_.within + node_.grace + 1, from_)).key());
    erase_expired();
  }

private:
  static constexpr char left_space = 'l', right_space = 'r';
  static constexpr size_t record_prefix_bytes = key_prefix_bytes + 8, key_suffix_bytes = 16;
  static constexpr int64_t erasures_per_record = 4, erasures_per_scan = 256;

  bool join_with_kept(const element& record, const void* value, bool is_left) {
    const char other_space = is_left ? right_space : left_space;
    const auto latest = record.time + node_.within;
    bool matched = false;
    for (auto earliest = std::max<int64_t>(0, record.time - node_.within); earliest <= latest;) {
      const auto end = std::min(segment_of(earliest) + segment_ms(), latest + 1);
      record_key(from_, other_space, *record.key, earliest);
      append_sortable(record_key(until_, other_space, *record.key, end - 1), never);
      while (const auto other = state_.first_in(from_, until_, earliest)) {
        from_.assign(other.key()) += '\0';
        const void *left = is_left ? value : other->value.get(),
                   *right = is_left ? other->value.get() : value;
        if (node_.matches && !node_.matches(left, right)) continue;
        matched = true;
        emit({record.key, nullptr, std::max(record.time, other->time), record.headers}, left, right);
        if (!is_left && node_.keeps_unmatched && std::exchange(other->extra, 1) == 0) state_.changed(other);
      }
      earliest = end;
    }
    return matched;
  }

  // No result depends on when that happens, so arriving records pay for it, and a large segment causes no pause.
  void erase_expired() {
    erasure_credit_ = std::min(erasure_credit_ + erasures_per_record, erasures_per_scan);
    if (erasure_credit_ < erasures_per_scan || closed_time() <= node_.within + node_.grace) return;
    const auto first_kept = segment_of(closed_time() - node_.within - node_.grace);
    for (auto& from : erased_below_) {
      append_sortable(until_.assign(1, from.front()), first_kept);
      if (from < until_)
        erasure_credit_ -= static_cast<int64_t>(state_.erase_range(from, until_, erasures_per_scan));
    }
  }

  void expire(store::slot entry, int64_t) override {
    const auto key = std::string_view{entry.key()}.substr(index_prefix_bytes);
    if (const auto kept = state_.find(key); kept && kept->extra == 0)
      emit({key.substr(record_prefix_bytes, key.size() - record_prefix_bytes - key_suffix_bytes), nullptr,
            kept->time},
           kept->value.get(), nullptr);
    state_.erase(entry);
  }

  void emit(const element& result, const void* left, const void* right) const {
    forwarder out{*this, output::main, result};
    node_.join(left, right, out);
  }

  [[nodiscard]] bool holds_results() const override { return node_.keeps_unmatched; }

  [[nodiscard]] int64_t segment_ms() const { return node_.within + 1; }
  [[nodiscard]] int64_t segment_of(int64_t time) const { return time - time % segment_ms(); }

  std::string& record_key(std::string& buffer, char space, std::string_view key, int64_t time) const {
    append_sortable(buffer.assign(1, space), segment_of(time));
    append_record_key(buffer, key);
    append_sortable(buffer, time);
    return buffer;
  }

  const detail::stream_join_node& node_;
  std::string from_, until_;
  std::array<std::string, 2> erased_below_{std::string{left_space}, std::string{right_space}};
  int64_t erasure_credit_ = erasures_per_scan;
};

} // namespace

std::unique_ptr<timed_operator> make_stream_join(task_context& context, const detail::stream_join_node& node,
                                                 store& state, time_origins origins) {
  return std::make_unique<stream_join_operator>(context, node, state, std::move(origins));
}

} // namespace pessoa::streams
