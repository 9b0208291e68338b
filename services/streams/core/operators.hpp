// The operators of a task. Each pushes its results to the next ones before it returns.
#pragma once

#include "services/streams/core/task_context.hpp"

#include <array>

namespace pessoa::streams {

using detail::element;
using detail::output;

class stream_operator {
public:
  explicit stream_operator(task_context& context) : context_(context) {}
  stream_operator(const stream_operator&) = delete;
  stream_operator& operator=(const stream_operator&) = delete;
  virtual ~stream_operator() = default;

  void connect(output from, stream_operator& to, size_t input) {
    outputs_[static_cast<size_t>(from)].push_back({&to, input});
  }
  virtual void push(const element& record, size_t input) = 0;
  // Only for these a source passes on a record whose value is nullptr.
  [[nodiscard]] virtual bool takes_deletions() const { return false; }

  // Whether a commit has something of the operator's own to write, and the call that writes it.
  [[nodiscard]] virtual bool has_changes() const { return false; }
  virtual void prepare_commit() {}

protected:
  struct edge {
    stream_operator* to;
    size_t input;
  };

  // Sends each value on with the key, time and headers of a pattern.
  class forwarder final : public detail::emitter {
  public:
    forwarder(const stream_operator& from, output to, const element& pattern)
        : from_(from), to_(to), record_(pattern) {}
    void emit(const void* value) override { emit_with_key(record_.key, value); }
    void emit_with_key(std::optional<std::string_view> key, const void* value) override {
      from_.forward(to_, {key, value, record_.time, record_.headers});
    }

  private:
    const stream_operator& from_;
    output to_;
    element record_;
  };

  [[nodiscard]] const std::vector<edge>& edges(output from) const {
    return outputs_[static_cast<size_t>(from)];
  }
  void forward(output from, const element& record) const {
    for (const auto& next : edges(from))
      next.to->push(record, next.input);
  }

  task_context& context_;

private:
  std::array<std::vector<edge>, detail::output_count> outputs_;
};

// An operator with event time T, and with an index of what falls due: the key space 'x', each key beginning with the T at
// which it does.
class timed_operator : public stream_operator, public time_origin {
public:
  // Emits what is due, at most `budget` entries. True if nothing is left.
  bool close_due(size_t& budget);

  [[nodiscard]] progress current() const override;
  [[nodiscard]] bool behind_marks() const override { return behind_marks_; }
  [[nodiscard]] bool has_changes() const override { return time_ != saved_time_; }
  void prepare_commit() override;

protected:
  static constexpr size_t index_prefix_bytes = 9;

  // `delay`: its results are at most so much older than T.
  timed_operator(task_context& context, store& state, time_origins origins, int64_t delay);

  // Lets a record's time count, and returns T.
  int64_t observe(int64_t time);
  [[nodiscard]] int64_t time() const { return time_; }
  // Everything that was due by this T is emitted.
  [[nodiscard]] int64_t closed_time() const { return closed_time_; }
  void late(const element& record, output to = output::late);

  // Valid until the next call.
  const std::string& index_key(int64_t due, std::string_view rest);
  // To be called for each new key of the index, and after one was erased before it fell due.
  void scheduled(const std::string& key);
  void unscheduled() { index_changed_ = true; }

  // Must erase the entry.
  virtual void expire(store::slot entry, int64_t due) = 0;
  // Whether entries of the index can cause results.
  [[nodiscard]] virtual bool holds_results() const = 0;

  store& state_;
  int64_t sequence_ = 0; // a counter that is stored with T

private:
  [[nodiscard]] bool has_pending_results() const { return next_due_ != never && holds_results(); }
  bool follow_wall_time(const progress& input);

  time_origins origins_;
  int64_t delay_;
  bool behind_marks_;
  int64_t time_ = no_time, saved_time_ = no_time;
  int64_t closed_time_ = no_time;
  std::optional<int64_t> quiet_base_; // T when the input fell quiet
  std::string index_from_ = "x";      // no entry lies before it
  int64_t next_due_ = 0;              // nor before this
  bool index_changed_ = true;
  std::string index_key_;
};

// The nodes and stores must outlive the operators.
std::unique_ptr<stream_operator> make_source(task_context& context);
std::unique_ptr<stream_operator> make_transform(task_context& context, const detail::transform_node& node);
std::unique_ptr<stream_operator> make_combine(task_context& context, const detail::combine_node& node);
std::unique_ptr<stream_operator> make_sink(task_context& context, const detail::sink_node& node);
std::unique_ptr<stream_operator> make_repartition(task_context& context, const detail::repartition_node& node,
                                                  time_origins origins);
std::unique_ptr<stream_operator> make_aggregate(task_context& context, const detail::aggregate_node& node,
                                                store& state);
std::unique_ptr<stream_operator> make_table(task_context& context, const detail::table_node& node,
                                            store& state);
std::unique_ptr<stream_operator> make_table_join(task_context& context, const detail::table_join_node& node,
                                                 store& table);
std::unique_ptr<timed_operator> make_windows(task_context& context, const detail::aggregate_node& node,
                                             store& state, time_origins origins);
std::unique_ptr<timed_operator> make_sessions(task_context& context, const detail::aggregate_node& node,
                                              store& state, time_origins origins);
std::unique_ptr<timed_operator> make_stream_join(task_context& context, const detail::stream_join_node& node,
                                                 store& state, time_origins origins);
std::unique_ptr<timed_operator> make_process(task_context& context, const detail::process_node& node,
                                             store& state, time_origins origins);

} // namespace pessoa::streams
