// Sources, transformations, and the two kinds of sinks (S2, S10).
#include "schema/base/murmur2.hpp"
#include "services/streams/core/operators.hpp"

namespace pessoa::streams {

namespace {

// Half of the default max.request.size. It also bounds the copies of a record that has many results.
constexpr size_t carried_bytes_max = 512 << 10;

class source_operator final : public stream_operator {
public:
  using stream_operator::stream_operator;

  void push(const element& record, size_t) override {
    if (record.value != nullptr) return forward(output::main, record);
    bool skipped = false;
    for (const auto& next : edges(output::main))
      if (next.to->takes_deletions())
        next.to->push(record, next.input);
      else
        skipped = true;
    if (skipped) context_.count(context_.counts.nulls);
  }
};

class transform_operator final : public stream_operator {
public:
  transform_operator(task_context& context, const detail::transform_node& node)
      : stream_operator(context), node_(node) {}

  void push(const element& record, size_t) override {
    forwarder out{*this, output::main, record};
    node_.apply(record, out);
  }

private:
  const detail::transform_node& node_;
};

std::optional<std::string_view> encoded(detail::encoder encode, const void* value, std::string& buffer) {
  buffer.clear();
  if (!encode(value, buffer)) return std::nullopt;
  return buffer;
}

class sink_operator final : public stream_operator {
public:
  sink_operator(task_context& context, const detail::sink_node& node)
      : stream_operator(context), node_(node) {}

  void push(const element& record, size_t) override {
    headers_.clear();
    for (const auto& header : record.headers)
      if (std::count(node_.dropped_headers.begin(), node_.dropped_headers.end(), header.key) == 0)
        headers_.push_back(header);
    context_.out.add({.topic = &node_.topic, .time = record.time, .cause = context_.present}, record.key,
                     encoded(node_.encode, record.value, value_), headers_);
    ++context_.counts.written;
  }

private:
  const detail::sink_node& node_;
  std::vector<client::header_ref> headers_;
  std::string value_;
};

class repartition_operator final : public stream_operator {
public:
  repartition_operator(task_context& context, const detail::repartition_node& node, time_origins origins)
      : stream_operator(context), node_(node), origins_(std::move(origins)),
        sends_marks_(context.options.of->marked.contains(node.name)) {
    const auto& of = *context.options.of;
    const auto reader = of.find(node.name)->stage;
    partitions_ = context.options.task_counts[reader];
    for (const auto& input : of.stages[reader].inputs)
      if (input.topic == of.graph.repartition_topic(node.name)) topic_ = &input.topic;
  }

  void push(const element& record, size_t) override {
    key_.clear();
    if (!node_.key(record, key_)) return context_.count(context_.counts.nulls);
    if (sends_marks_ && !known_active_) send_marks(marked_time_, false);
    const auto value = encoded(node_.encode, record.value, value_);
    auto headers = record.headers;
    auto source = sends_marks_ ? context_.provenance_for_letters() : std::nullopt;
    if (source) {
      context_.carried_bytes += source->content_bytes();
      if (context_.carried_bytes + key_.size() + value_.size() > carried_bytes_max)
        source->has_content = false;
      headers_.assign(headers.begin(), headers.end());
      source->append_for_repartition(headers_);
      headers = headers_;
    }
    context_.out.add(
        {topic_, partition_of_key(as_bytes(key_), partitions_).value(), record.time, context_.present}, key_,
        value, headers);
  }

  [[nodiscard]] bool has_changes() const override {
    if (!sends_marks_) return false;
    const auto now = combine(origins_);
    return now.time > marked_time_ || now.idle != marked_idle_;
  }

  void prepare_commit() override {
    if (!has_changes()) return;
    const auto now = combine(origins_);
    send_marks(std::max(now.time, marked_time_), now.idle);
  }

private:
  void send_marks(int64_t time, bool idle) {
    const auto& options = context_.options;
    const auto bytes = mark{options.partition, options.task_counts[options.stage], time, idle}.encode();
    for (int32_t partition = 0; partition < partitions_; ++partition)
      context_.out.add({.topic = topic_, .partition = partition, .cause = context_.present}, std::nullopt,
                       bytes);
    marked_time_ = time;
    marked_idle_ = idle;
    known_active_ = !idle;
  }

  const detail::repartition_node& node_;
  time_origins origins_;
  bool sends_marks_;
  const std::string* topic_ = nullptr;
  int32_t partitions_ = 0;
  int64_t marked_time_ = no_time;
  bool marked_idle_ = false;
  bool known_active_ = false; // a new task cannot know whether its predecessor's last mark was idle
  std::string key_, value_;
  std::vector<client::header_ref> headers_;
};

} // namespace

std::unique_ptr<stream_operator> make_source(task_context& context) {
  return std::make_unique<source_operator>(context);
}

std::unique_ptr<stream_operator> make_transform(task_context& context, const detail::transform_node& node) {
  return std::make_unique<transform_operator>(context, node);
}

std::unique_ptr<stream_operator> make_sink(task_context& context, const detail::sink_node& node) {
  return std::make_unique<sink_operator>(context, node);
}

std::unique_ptr<stream_operator> make_repartition(task_context& context, const detail::repartition_node& node,
                                                  time_origins origins) {
  return std::make_unique<repartition_operator>(context, node, std::move(origins));
}

} // namespace pessoa::streams
