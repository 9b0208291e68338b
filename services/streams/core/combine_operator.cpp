// out(k) = the fold of this commit's records with the key k. It has no state beyond the commit.
#include "services/streams/core/operators.hpp"

#include <algorithm>
#include <deque>
#include <unordered_map>

namespace pessoa::streams {

namespace {

constexpr size_t held_overhead_bytes = 256;

class combine_operator final : public stream_operator {
public:
  combine_operator(task_context& context, const detail::combine_node& node)
      : stream_operator(context), node_(node) {}

  void push(const element& record, size_t /*input*/) override {
    auto& held = find(node_.key(record.value));
    node_.add(held.value.get(), record.value);
    held.time = std::max(held.time, record.time);
    held.last = context_.present;
    held.headers.clear();
    for (const auto& each : record.headers)
      held.headers.push_back({std::string{each.key}, std::optional<std::string>{each.value}});
  }

  [[nodiscard]] bool has_changes() const override { return !held_.empty(); }

  void prepare_commit() override {
    index_.clear();
    context_.original = nullptr;
    std::vector<client::header_ref> headers;
    for (const auto& each : std::exchange(held_, {})) {
      headers.clear();
      for (const auto& header : each.headers)
        headers.push_back({header.key, header.value});
      context_.present = each.last;
      forward(output::main, {std::nullopt, each.value.get(), each.time, headers});
    }
  }

private:
  struct held_record {
    std::string key;
    detail::box value;
    int64_t time = 0;
    origin last = {};
    std::vector<client::header> headers = {};
  };

  // A held value is taken to be as large as its first record.
  held_record& find(std::string_view key) {
    if (const auto known = index_.find(key); known != index_.end()) return *known->second;
    auto& added = held_.emplace_back(std::string{key}, node_.initial());
    index_.emplace(added.key, &added);
    const auto* record = context_.original;
    context_.state_bytes +=
        held_overhead_bytes + key.size() + (record != nullptr ? record->value.value_or("").size() : 0);
    return added;
  }

  const detail::combine_node& node_;
  std::deque<held_record> held_; // in the order of their first records
  std::unordered_map<std::string_view, held_record*> index_;
};

} // namespace

std::unique_ptr<stream_operator> make_combine(task_context& context, const detail::combine_node& node) {
  return std::make_unique<combine_operator>(context, node);
}

} // namespace pessoa::streams
