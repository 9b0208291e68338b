#include "services/streams/core/plan.hpp"

#include "schema/base/result.hpp"
#include "schema/error_reasons.hpp"
#include "schema/topic_config.hpp"
#include "services/streams/core/column_tags.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/core/statement_tag.hpp"

#include <algorithm>
#include <numeric>

namespace pessoa::streams {

namespace {

using namespace detail;

constexpr int64_t window_ms_max = 100LL * 366 * 24 * 3600 * 1000;
constexpr int64_t windows_per_record_max = 10'000;
constexpr size_t name_bytes_max = 100;

error refuse_topology(std::string message, std::string remedy) {
  return with_remedy(ec::invalid_config, std::move(message), std::move(remedy));
}

// Without dots in names, APP.NAME.changelog belongs to one application only.
result<void> check_name(const std::string& name, bool allows_dots) {
  if (check_topic_name(name).ok() && name.size() <= name_bytes_max
      && (allows_dots || name.find('.') == name.npos))
    return {};
  return refuse_topology(
      pessoa::quoted(name) + (allows_dots ? " cannot be an application id" : " cannot be an operator's name"),
      joined("use letters, digits, ", allows_dots ? "'.', " : "", "'_' and '-', at most ", name_bytes_max));
}

result<void> check_span(const std::string& name, const char* what, int64_t ms, int64_t least) {
  if (ms >= least && ms <= window_ms_max) return {};
  return refuse_topology(joined("the ", what, " of ", pessoa::quoted(name), " is ", ms, " ms"),
                         joined("choose from ", least, " ms to 100 years"));
}

result<std::string> define(const aggregate_node& node) {
  const auto codec = joined("; codec version ", node.type.version);
  if (node.windows == aggregate_node::shape::unwindowed) return "aggregate" + codec;
  const bool sessions = node.windows == aggregate_node::shape::session;
  PESSOA_CHECK(check_span(node.name, sessions ? "gap" : "size", node.size, 1));
  PESSOA_CHECK(check_span(node.name, "grace", node.grace, 0));
  const auto rest =
      joined(", grace ", node.grace, node.calendar ? calendar_prefix + node.calendar->name : " ms", codec);
  if (sessions) return joined("session, gap ", node.size, " ms", rest);
  PESSOA_CHECK(check_span(node.name, "advance", node.advance, 1));
  if (node.advance > node.size || node.size / node.advance > windows_per_record_max)
    return refuse_topology(
        joined("the windows of ", pessoa::quoted(node.name), " have a size of ", node.size,
               " ms and advance by ", node.advance, " ms"),
        joined("choose an advance from 1/", windows_per_record_max, " of the size up to the size"));
  if (node.advance == node.size) return joined("tumbling window, size ", node.size, " ms", rest);
  return joined("hopping window, size ", node.size, " ms, advance ", node.advance, " ms", rest);
}

result<std::string> define(const stream_join_node& node) {
  PESSOA_CHECK(check_span(node.name, "distance", node.within, 0));
  PESSOA_CHECK(check_span(node.name, "grace", node.grace, 0));
  return joined(node.keeps_unmatched ? "left join" : "join", ", within ", node.within, " ms, grace ",
                node.grace, " ms; codec versions ", node.left.version, " and ", node.right.version,
                "; layout 2");
}

result<std::string> define(const table_node& node) {
  return joined("table; codec version ", node.type.version);
}
result<std::string> define(const process_node& node) {
  return joined("process; codec version ", node.type.version);
}
result<std::string> define(const repartition_node& node) {
  return joined("repartition; codec version ", node.version);
}

// The names that stem from one table depend on each other: a group must get every change since the rows were empty. So
// their definitions name each other, and none can be added or renamed alone.
std::string define_rows(const graph& in, size_t index) {
  auto out = joined("rows of a table; codec version ", std::get<row_node>(in.nodes[index].kind).version);
  for (const auto reader : in.readers_of(index)) {
    std::set<std::string> aggregates;
    for (const auto group : in.readers_of(reader + 1))
      aggregates.insert(std::get<group_node>(in.nodes[group].kind).name);
    out += "; grouped by " + std::get<repartition_node>(in.nodes[reader].kind).name + " for";
    for (const auto& name : aggregates)
      out += " " + name;
  }
  return out;
}

template <class Named>
result<std::string> define_node(const graph& in, size_t index, const Named& kind) {
  const auto input = in.nodes[index].inputs.front().node;
  if constexpr (std::is_same_v<Named, row_node>) {
    return define_rows(in, index);
  } else if constexpr (std::is_same_v<Named, group_node>) {
    return joined("aggregate of the groups ", std::get<source_node>(in.nodes[input].kind).repartition,
                  "; codec version ", kind.type.version);
  } else {
    if (const auto* rows = std::get_if<row_node>(&in.nodes[input].kind))
      return "groups of the table " + rows->name;
    return define(kind);
  }
}

bool needs_event_time(const node& of) {
  if (const auto* aggregate = std::get_if<aggregate_node>(&of.kind))
    return aggregate->windows != aggregate_node::shape::unwindowed;
  return std::holds_alternative<stream_join_node>(of.kind) || std::holds_alternative<process_node>(of.kind);
}

class planner {
public:
  explicit planner(plan& out) : out_(out), nodes_(out.graph.nodes), stage_of_(nodes_.size()) {}

  result<void> run() {
    cut_into_stages();
    look_downstream();
    for (size_t i = 0; i < nodes_.size(); ++i)
      PESSOA_CHECK(std::visit([&](const auto& kind) { return add(i, kind); }, nodes_[i].kind));
    for (auto& each : out_.stages)
      std::ranges::sort(each.inputs, {}, &stage_input::topic);
    return {};
  }

private:
  void cut_into_stages() {
    std::vector<size_t> parent(nodes_.size());
    std::iota(parent.begin(), parent.end(), 0);
    auto root = [&](size_t at) {
      while (parent[at] != at)
        at = parent[at] = parent[parent[at]];
      return at;
    };
    for (size_t i = 0; i < nodes_.size(); ++i) {
      for (const auto& input : nodes_[i].inputs)
        parent[root(i)] = root(input.node);
      if (const auto* join = std::get_if<table_join_node>(&nodes_[i].kind))
        parent[root(i)] = root(join->table);
    }
    std::map<size_t, size_t> numbers;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      stage_of_[i] = numbers.try_emplace(root(i), numbers.size()).first->second;
      out_.stages.resize(numbers.size());
      out_.stages[stage_of_[i]].nodes.push_back(i);
    }
  }

  // A repartition's source is the node behind its sink.
  void look_downstream() {
    needs_time_.resize(nodes_.size());
    feeds_table_.resize(nodes_.size());
    for (size_t i = nodes_.size(); i-- > 0;) {
      const auto& at = nodes_[i];
      if (needs_event_time(at) || (std::holds_alternative<repartition_node>(at.kind) && needs_time_[i + 1]))
        needs_time_[i] = true;
      if (std::holds_alternative<table_node>(at.kind)) feeds_table_[i] = true;
      for (const auto& input : at.inputs) {
        if (needs_time_[i]) needs_time_[input.node] = true;
        if (feeds_table_[i]) feeds_table_[input.node] = true;
      }
    }
  }

  result<void> check_user_topic(const std::string& topic) const {
    PESSOA_CHECK(check_topic_name(topic));
    if (!is_internal_topic_of(out_.application(), topic) && topic != topology_topic(out_.application()))
      return {};
    return refuse_topology("topic " + topic + " is reserved for the application's own use",
                           "choose another topic");
  }

  result<void> add(size_t index, const source_node& source) {
    auto& into = out_.stages[stage_of_[index]];
    into.inputs.push_back({source.topic, index, feeds_table_[index], {}});
    if (!source.repartition.empty()) {
      into.inputs.back().written_by = stage_of_[index - 1];
      return {};
    }
    if (!read_.insert(source.topic).second)
      return refuse_topology("topic " + source.topic + " is read twice",
                             "read it once, and use that stream twice");
    return check_user_topic(source.topic);
  }

  result<void> add(size_t index, const sink_node& sink) {
    auto& outputs = out_.stages[stage_of_[index]].outputs;
    if (std::ranges::find(outputs, sink.topic) == outputs.end()) outputs.push_back(sink.topic);
    out_.outputs.insert(sink.topic);
    return check_user_topic(sink.topic);
  }

  result<void> add(size_t, const transform_node&) { return {}; }
  result<void> add(size_t index, const combine_node&) {
    if (!needs_time_[index]) return {};
    return refuse_topology(
        "combine() stands before a window, a join of streams or a timer, which need each record's time",
        "leave it out, or put it behind that operator");
  }
  result<void> add(size_t, const table_join_node&) { return {}; }

  template <class Named>
  result<void> add(size_t index, const Named& kind) {
    PESSOA_CHECK(check_name(kind.name, false));
    if (out_.find(kind.name) != nullptr)
      return refuse_topology("the name " + pessoa::quoted(kind.name) + " is used twice",
                             "give each operator a name of its own");
    if (out_.graph.forgotten.contains(kind.name))
      return refuse_topology("the name " + pessoa::quoted(kind.name) + " is both used and forgotten",
                             "give the operator a new name, and forget the old one");
    PESSOA_TRY(auto definition, define_node(out_.graph, index, kind));
    if (const auto tag = out_.graph.tags.find(kind.name); tag != out_.graph.tags.end())
      definition += "; " + tag->second;
    constexpr bool repartitions = std::is_same_v<Named, repartition_node>;
    const size_t owner = repartitions ? index + 1 : index;
    const bool has_changelog = !repartitions || needs_time_[owner];
    out_.names.push_back({kind.name, std::move(definition), stage_of_[owner], repartitions, has_changelog});
    if (has_changelog)
      out_.stages[stage_of_[owner]].stores.push_back(
          {kind.name, changelog_topic(out_.application(), kind.name), owner});
    if (repartitions)
      out_.stages[stage_of_[index]].outputs.push_back(out_.graph.repartition_topic(kind.name));
    if (repartitions && has_changelog) out_.marked.insert(kind.name);
    out_.names.back().stems_from_rows =
        std::is_same_v<Named, row_node> || std::is_same_v<Named, group_node>
        || std::holds_alternative<row_node>(nodes_[nodes_[index].inputs.front().node].kind);
    if constexpr (std::is_same_v<Named, row_node>) PESSOA_CHECK(add_rows(index, kind));
    return {};
  }

  result<void> add_rows(size_t index, const row_node& rows) {
    if (out_.graph.readers_of(index).empty())
      return refuse_topology("nothing uses the table " + pessoa::quoted(rows.name),
                             "follow read_table() with group_by() and an aggregate");
    out_.stages[stage_of_[index]].has_rows = true;
    return {};
  }

  plan& out_;
  const std::vector<node>& nodes_;
  std::vector<size_t> stage_of_;
  std::vector<bool> needs_time_, feeds_table_;
  std::set<std::string> read_;
};

} // namespace

result<std::shared_ptr<const plan>> plan::make(const detail::graph& from) {
  PESSOA_CHECK(check_name(from.application, true));
  if (from.mixes_topologies)
    return refuse_topology("streams of two topologies are joined or merged",
                           "read all inputs from one topology");
  if (from.nodes.empty()) return refuse_topology("the topology reads no topic", "begin with read()");
  auto out = std::make_shared<plan>();
  out->graph = from;
  out->dead_letter_topic = from.application + ".dead";
  out->uses_event_time = std::ranges::any_of(from.nodes, needs_event_time);
  PESSOA_CHECK(planner{*out}.run());
  for (const auto& [name, text] : from.tags)
    if (name != statement_tag && !is_column_tag(name) && out->find(name) == nullptr)
      return refuse_topology("no operator has the tagged name " + pessoa::quoted(name),
                             "tag the name of a store or a key_by");
  return std::shared_ptr<const plan>{std::move(out)};
}

const named_part* plan::find(const std::string& name) const {
  const auto found = std::ranges::find(names, name, &named_part::name);
  return found == names.end() ? nullptr : &*found;
}

bool leads_to(const plan& of, size_t stage, const std::string& output) {
  const auto& own = of.stages[stage].outputs;
  if (std::find(own.begin(), own.end(), output) != own.end()) return true;
  for (size_t next = 0; next < of.stages.size(); ++next)
    for (const auto& input : of.stages[next].inputs)
      if (next != stage && input.written_by == stage && leads_to(of, next, output)) return true;
  return false;
}

std::string topology_topic(const std::string& application) { return application + ".topology"; }

std::string changelog_topic(const std::string& application, const std::string& name) {
  return application + "." + name + ".changelog";
}

bool plan::may_drop_records() const {
  return uses_event_time || std::ranges::any_of(graph.nodes, [](const auto& each) {
           const auto* source = std::get_if<detail::source_node>(&each.kind);
           return source != nullptr && source->may_drop;
         });
}

bool is_internal_topic_of(const std::string& application, const std::string& topic) {
  if (!topic.starts_with(application + ".")) return false;
  const auto dot = topic.find('.', application.size() + 1);
  return dot != topic.npos && (topic.substr(dot) == ".changelog" || topic.substr(dot) == ".repartition");
}

result<std::vector<int32_t>> count_tasks(const plan& of, const std::map<std::string, int32_t>& partitions) {
  std::vector<int32_t> counts;
  for (const auto& each : of.stages) {
    const stage_input* first = nullptr;
    for (const auto& input : each.inputs) {
      if (!partitions.contains(input.topic)) continue;
      if (first == nullptr) first = &input;
      if (partitions.at(input.topic) != partitions.at(first->topic))
        return application_error(ec::invalid_config,
                                 joined("topics ", first->topic, " and ", input.topic,
                                        " are processed together, but have ", partitions.at(first->topic),
                                        " and ", partitions.at(input.topic), " partitions"),
                                 error_reason::input_partitions_differ);
    }
    counts.push_back(first == nullptr ? 0 : partitions.at(first->topic));
  }
  // A stage with only new repartition topics has as many tasks as the largest stage before it.
  while (std::ranges::find(counts, 0) != counts.end())
    for (size_t i = 0; i < counts.size(); ++i) {
      if (counts[i] > 0) continue;
      for (const auto& input : of.stages[i].inputs)
        counts[i] = std::max(counts[i], counts[*input.written_by]);
    }
  return counts;
}

} // namespace pessoa::streams
