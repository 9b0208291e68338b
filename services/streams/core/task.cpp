#include "services/streams/core/task.hpp"

#include "schema/base/result.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr size_t closings_per_step = 64;

} // namespace

template <class Work>
result<void> task::guarded(Work work) {
  auto thrown = [this](const std::string& what) {
    return with_remedy(ec::invalid_argument,
                       context_.describe(context_.present)
                           + ": the application has thrown an exception: " + what,
                       "correct the program and start it again; it goes on from its last commit");
  };
  try {
    work();
    return {};
  } catch (const task_failure& failure) {
    return failure.why;
  } catch (const std::exception& e) {
    return thrown(e.what());
  } catch (...) {
    return thrown("not a std::exception");
  }
}

// -- opening ---

result<std::unique_ptr<task>> task::open(task_options options, const std::vector<committed_state*>& state) {
  std::unique_ptr<task> opened{new task{std::move(options)}};
  PESSOA_CHECK(opened->guarded([&] { opened->build(state); }));
  return opened;
}

void task::build(const std::vector<committed_state*>& state) {
  const auto& spec = context_.stage();
  std::map<size_t, store*> stores;
  for (size_t i = 0; i < spec.stores.size(); ++i)
    stores[spec.stores[i].node] =
        &stores_.emplace_back(spec.stores[i].name, *state[i], context_.present, context_.state_bytes);

  std::map<size_t, stream_operator*> built;
  std::map<size_t, time_origins> origins; // of each node's results
  for (const auto& each : spec.inputs) {
    auto& source = *operators_.emplace_back(make_source(context_));
    built[each.node] = &source;
    origins[each.node] = {
        &inputs_.emplace_back(context_, static_cast<uint32_t>(inputs_.size()), source, stores[each.node])};
  }
  committed_positions_.resize(inputs_.size());
  for (const auto node : spec.nodes) {
    if (built.contains(node)) continue;
    const auto& ports = context_.options.of->graph.nodes[node].inputs;
    auto& before = origins[node];
    for (const auto& port : ports)
      for (const auto* from : origins[port.node])
        if (std::ranges::find(before, from) == before.end()) before.push_back(from);
    built[node] = operators_.emplace_back(make_operator(node, before, stores)).get();
    for (size_t i = 0; i < ports.size(); ++i)
      built[ports[i].node]->connect(ports[i].from, *built[node], i);
  }
}

// `origins`: of the node's input; afterwards, of its results.
std::unique_ptr<stream_operator> task::make_operator(size_t node, time_origins& origins,
                                                     const std::map<size_t, store*>& stores) {
  using namespace detail;
  const auto& kind = context_.options.of->graph.nodes[node].kind;
  if (const auto* of = std::get_if<transform_node>(&kind)) return make_transform(context_, *of);
  if (const auto* of = std::get_if<combine_node>(&kind)) return make_combine(context_, *of);
  if (const auto* of = std::get_if<sink_node>(&kind)) return make_sink(context_, *of);
  if (const auto* of = std::get_if<repartition_node>(&kind)) return make_repartition(context_, *of, origins);
  if (const auto* of = std::get_if<table_join_node>(&kind))
    return make_table_join(context_, *of, *stores.at(of->table));
  auto& state = *stores.at(node);
  if (const auto* of = std::get_if<table_node>(&kind)) return make_table(context_, *of, state);
  if (const auto* of = std::get_if<row_node>(&kind)) {
    auto rows = std::make_unique<row_operator>(context_, *of, state);
    rows_ = rows.get();
    return rows;
  }
  if (const auto* of = std::get_if<group_node>(&kind)) {
    auto groups = std::make_unique<group_operator>(context_, *of, state);
    const auto source = context_.options.of->graph.nodes[node].inputs.front().node;
    for (size_t i = 0; i < inputs_.size(); ++i)
      if (context_.stage().inputs[i].node == source) groups_.emplace_back(i, groups.get());
    return groups;
  }

  std::unique_ptr<timed_operator> timed;
  if (const auto* join = std::get_if<stream_join_node>(&kind))
    timed = make_stream_join(context_, *join, state, origins);
  else if (const auto* process = std::get_if<process_node>(&kind))
    timed = make_process(context_, *process, state, origins);
  else if (const auto& of = std::get<aggregate_node>(kind); of.windows == aggregate_node::shape::unwindowed)
    return streams::make_aggregate(context_, of, state);
  else
    timed = (of.windows == aggregate_node::shape::session ? make_sessions : make_windows)(context_, of, state,
                                                                                          origins);
  timed_.push_back(timed.get());
  origins = {timed.get()};
  return timed;
}

// -- running ---

result<size_t> task::run(timestamp wall, const limits& limit) {
  size_t steps = 0;
  PESSOA_CHECK(guarded([&] {
    if (rows_ != nullptr) steps = run_rows(wall, limit);
    while (rows_ == nullptr && steps < limit.steps && uncommitted_bytes() < limit.uncommitted_bytes) {
      size_t budget = closings_per_step;
      const bool closed = close_due(budget);
      steps += closings_per_step - budget;
      if (!closed) continue;
      if (!step(wall)) break;
      ++steps;
      if (!groups_.empty()) trim_between_steps(limit.cache_bytes);
    }
    for (auto& each : stores_)
      each.trim(limit.cache_bytes / stores_.size());
  }));
  return steps;
}

bool task::close_due(size_t& budget) {
  context_.original = nullptr;
  intact_ = false;
  const bool closed = std::ranges::all_of(timed_, [&](auto* each) { return each->close_due(budget); });
  intact_ = true;
  return closed;
}

// S1. The inputs are in the order of their names.
bool task::step(timestamp wall) {
  task_input* oldest = nullptr;
  for (auto& each : inputs_) {
    if (each.empty()) continue;
    is_held_ = each.is_held();
    if (is_held_) return false;
    if (!each.decode_next(wall)) return true;
    auto rank = [](const task_input& of) { return std::pair{of.next_time(), !of.feeds_table()}; };
    if (oldest == nullptr || rank(each) < rank(*oldest)) oldest = &each;
  }
  if (oldest == nullptr) return false;
  if (std::ranges::any_of(inputs_,
                          [&](const auto& each) { return each.empty() && !each.was_at_end_for(*oldest); }))
    return false;
  intact_ = false;
  oldest->process_next();
  intact_ = true;
  return true;
}

// -- committing ---

bool task::has_changes() const {
  for (size_t i = 0; i < inputs_.size(); ++i)
    if (inputs_[i].position() != committed_positions_[i]) return true;
  return context_.out.size() > 0 || std::ranges::any_of(stores_, &store::has_changes)
         || std::ranges::any_of(operators_, [](const auto& each) { return each->has_changes(); });
}

result<commit_batch> task::prepare_commit() {
  commit_batch batch;
  for (size_t i = 0; i < inputs_.size(); ++i)
    committed_positions_[i] = inputs_[i].position();
  batch.positions = committed_positions_;
  PESSOA_CHECK(guarded([&] {
    save_tables(batch);
    for (const auto& each : operators_)
      each->prepare_commit();
    for (size_t i = 0; i < stores_.size(); ++i) {
      batch.changelog_begins.push_back(context_.out.size());
      stores_[i].flush(context_.out, {&context_.stage().stores[i].changelog, context_.options.partition},
                       [this](origin record) { return context_.describe(record); });
    }
  }));
  batch.changelog_begins.push_back(context_.out.size());
  batch.records = std::exchange(context_.out, {});
  batch.counts = std::exchange(context_.counts, {});
  context_.state_bytes = 0;
  return batch;
}

} // namespace pessoa::streams
