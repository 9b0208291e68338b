// Operators with one value for each key and without event time: aggregates, tables and their joins (S3, S7).
#include "services/streams/core/operators.hpp"

namespace pessoa::streams {

namespace {

constexpr char value_space = 'v';

class keyed_operator : public stream_operator {
protected:
  keyed_operator(task_context& context, store& state) : stream_operator(context), state_(state) {}

  const std::string& key_of(const element& record) { return key_.assign(1, value_space).append(*record.key); }

  store& state_;

private:
  std::string key_;
};

class aggregate_operator final : public keyed_operator {
public:
  aggregate_operator(task_context& context, const detail::aggregate_node& node, store& state)
      : keyed_operator(context, state), node_(node) {
    state.set_type(value_space, node.type);
  }

  void push(const element& record, size_t) override {
    const void* value = node_.unwrap(record.value);
    if (!context_.admits(record.key, value)) return;
    const auto total = state_.put(key_of(record));
    if (!total->value) total->value = node_.initial();
    node_.add(total->value.get(), value);
    total->time = std::max(total->time, record.time);
    forward(output::updates, {record.key, total->value.get(), total->time, record.headers});
  }

private:
  const detail::aggregate_node& node_;
};

class table_operator final : public keyed_operator {
public:
  table_operator(task_context& context, const detail::table_node& node, store& state)
      : keyed_operator(context, state), node_(node) {
    state.set_type(value_space, node.type);
  }

  [[nodiscard]] bool takes_deletions() const override { return true; }

  void push(const element& record, size_t) override {
    if (!context_.admits(record.key, &record)) return;
    if (const void* value = record.value == nullptr ? nullptr : node_.unwrap(record.value))
      state_.put(key_of(record))->value = node_.type.copy(value);
    else if (const auto row = state_.find(key_of(record)))
      state_.erase(row);
  }

private:
  const detail::table_node& node_;
};

class table_join_operator final : public keyed_operator {
public:
  table_join_operator(task_context& context, const detail::table_join_node& node, store& table)
      : keyed_operator(context, table), node_(node) {}

  void push(const element& record, size_t) override {
    const void* value = node_.unwrap(record.value);
    if (value == nullptr || (!record.key && !node_.keeps_unmatched))
      return context_.count(context_.counts.nulls);
    context_.check_stream_key();
    const auto row = record.key ? state_.find(key_of(record)) : store::slot{};
    forwarder out{*this, output::main, record};
    if (row || node_.keeps_unmatched) node_.join(value, row ? row->value.get() : nullptr, out);
  }

private:
  const detail::table_join_node& node_;
};

} // namespace

std::unique_ptr<stream_operator> make_aggregate(task_context& context, const detail::aggregate_node& node,
                                                store& state) {
  return std::make_unique<aggregate_operator>(context, node, state);
}

std::unique_ptr<stream_operator> make_table(task_context& context, const detail::table_node& node,
                                            store& state) {
  return std::make_unique<table_operator>(context, node, state);
}

std::unique_ptr<stream_operator> make_table_join(task_context& context, const detail::table_join_node& node,
                                                 store& table) {
  return std::make_unique<table_join_operator>(context, node, table);
}

} // namespace pessoa::streams
