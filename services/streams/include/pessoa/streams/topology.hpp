// Describes an application: where records come from, what is done with them, and where they go. Nothing runs here.
//
//   topology app{"sales"};
//   app.read<std::string, order>("orders", {.time = &order::placed})
//       .filter([](const order& o) { return o.paid; })
//       .key_by("by-shop", &order::shop)
//       .window(tumbling{.size = 1min, .grace = 10s})
//       .aggregate("revenue", int64_t{0}, [](int64_t& sum, const order& o) { sum += o.cents; })
//       .final()
//       .write("revenue");
//
// Streams are handles; using one twice branches it. Names identify stored state, so they must stay the same from one
// version of a program to the next. Functions may be called again for the same record after a failure: only their effects
// on topics and state happen once. docs/reference/stream-semantics.md has the semantics, S1 to S12.
#pragma once

#include "pessoa/streams/erasure.hpp"

#include <chrono>
#include <ranges>

namespace pessoa::streams {

// A duration without a default: leaving it out does not compile.
struct required_duration {
  template <class Rep, class Period>
  constexpr required_duration(std::chrono::duration<Rep, Period> span) // NOLINT: implicit by design
      : ms(std::chrono::milliseconds{span}.count()) {}
  int64_t ms;
};

struct tumbling {
  required_duration size, grace;
};
struct hopping {
  required_duration size, advance, grace;
};
struct session {
  required_duration gap, grace;
};
struct join_window {
  required_duration within, grace;
};

template <class V>
struct read_options {
  // Milliseconds since 1970. Default: the record's timestamp.
  std::function<int64_t(const V&)> time = {};
  // Instead of codec<V>; it sees null values too. An exception from either function makes a bad record.
  std::function<V(const client::received&)> decode = {};
  // Skips and counts null values instead of passing them to `decode`.
  bool skips_null_values = false;
  // While it is false for the next record of a partition, that task waits, and asks again every millisecond. It must not
  // block.
  std::function<bool(const client::received&)> gate = {};
  // The results depend on every deletion, as those of a copy do. The application then stops if compaction has removed
  // tombstones that it has not read. An input of to_table() does so anyway.
  bool is_table = false;
  // For a `decode` that looks rows up itself: whether the record has found none. Such records are counted as unmatched.
  std::function<bool(const V&)> is_unmatched = {};
  // For such a `decode`: why the record gives no result, or nothing. A record with a reason becomes a dead letter.
  std::function<std::string(const V&)> drop_reason = {};
};

template <class K, class V>
class stream;

namespace detail {

struct handle {
  std::shared_ptr<graph> of;
  port at;

  [[nodiscard]] handle select(output from) const { return {of, {at.node, from}}; }
  template <class Kind>
  handle then(Kind kind) const {
    return {of, of->add({std::move(kind), {at}})};
  }
  template <class Kind>
  handle then(Kind kind, const handle& second) const {
    of->mixes_topologies = of->mixes_topologies || second.of != of;
    return {of, of->add({std::move(kind), {at, second.at}})};
  }
};

template <class K, class V>
source_node make_source(std::string topic, read_options<V> options) {
  auto gate = std::move(options.gate);
  const bool sees_tombstones = !options.skips_null_values && (is_optional<V> || options.decode != nullptr);
  const bool is_table = options.is_table, may_drop = options.drop_reason != nullptr;
  auto decode_record = [options = std::move(options)](const client::received& in) -> source_node::decoded {
    if constexpr (!std::is_same_v<content_t<K>, std::string>)
      if (in.key) decode<K>(in.key);
    if (!in.value && (options.skips_null_values || (!is_optional<V> && !options.decode)))
      return {{}, options.time ? 0 : in.timestamp_ms};
    auto value = make_box<V>(options.decode ? options.decode(in) : decode<V>(in.value));
    const auto time = options.time ? options.time(as<V>(value.get())) : in.timestamp_ms;
    const bool is_unmatched = options.is_unmatched && options.is_unmatched(as<V>(value.get()));
    auto drop_reason = options.drop_reason ? options.drop_reason(as<V>(value.get())) : std::string{};
    return {std::move(value), time, is_unmatched, std::move(drop_reason)};
  };
  return {std::move(topic),
          {},
          is_optional<K> || std::is_same_v<K, unkeyed>,
          std::move(decode_record),
          std::move(gate),
          sees_tombstones,
          is_table,
          may_drop};
}

// The changes of a row_node's groups, in the tasks that own those groups. One or more group_nodes follow.
handle group_rows(const handle& rows, const std::string& name);

template <class K>
concept keyed = !std::is_same_v<K, unkeyed>;

inline constexpr auto increment = [](int64_t& count, const auto&) { ++count; };

} // namespace detail

// The newest value of each key.
template <class K, class V>
class table {
public:
  explicit table(detail::handle at) : at_(std::move(at)) {}

private:
  template <class, class>
  friend class stream;
  detail::handle at_;
};

template <class K, class State>
class aggregated {
public:
  explicit aggregated(detail::handle at) : at_(std::move(at)) {}
  // The key's aggregate after each record.
  [[nodiscard]] stream<K, State> updates() const {
    return stream<K, State>{at_.select(detail::output::updates)};
  }

private:
  detail::handle at_;
};

template <class K, class V, class State, bool HasUpdates>
class window_results {
public:
  explicit window_results(detail::handle at) : at_(std::move(at)) {}
  // Each window once, when it closes.
  [[nodiscard]] stream<K, windowed<State>> final() const { return stream<K, windowed<State>>{at_}; }
  // Each window after each of its records. Sessions have none, because they merge.
  [[nodiscard]] stream<K, windowed<State>> updates() const requires HasUpdates {
    return stream<K, windowed<State>>{at_.select(detail::output::updates)};
  }
  // The records that came after all their windows had closed.
  [[nodiscard]] stream<K, V> late() const { return stream<K, V>{at_.select(detail::output::late)}; }

private:
  detail::handle at_;
};

template <class K, class V>
class windowed_stream {
public:
  windowed_stream(detail::handle at, detail::aggregate_node windows)
      : at_(std::move(at)), windows_(std::move(windows)) {}

  // add(State&, const V&)
  template <class State, class Add>
  [[nodiscard]] window_results<K, V, State, true> aggregate(std::string name, State initial, Add add) const {
    return window_results<K, V, State, true>{
        at_.then(detail::make_aggregate<V>(windows_, std::move(name), std::move(initial), std::move(add)))};
  }
  [[nodiscard]] auto count(std::string name) const {
    return aggregate(std::move(name), int64_t{0}, detail::increment);
  }

private:
  detail::handle at_;
  detail::aggregate_node windows_;
};

template <class K, class V>
class session_stream {
public:
  session_stream(detail::handle at, detail::aggregate_node windows)
      : at_(std::move(at)), windows_(std::move(windows)) {}

  // add(State&, const V&); merge(State& earlier, const State& later)
  template <class State, class Add, class Merge>
  [[nodiscard]] window_results<K, V, State, false> aggregate(std::string name, State initial, Add add,
                                                             Merge merge) const {
    auto node = detail::make_aggregate<V>(windows_, std::move(name), std::move(initial), std::move(add));
    node.merge = [merge = std::move(merge)](void* state, const void* later) {
      merge(*static_cast<State*>(state), detail::as<State>(later));
    };
    return window_results<K, V, State, false>{at_.then(std::move(node))};
  }
  [[nodiscard]] auto count(std::string name) const {
    return aggregate(std::move(name), int64_t{0}, detail::increment,
                     [](int64_t& count, int64_t more) { count += more; });
  }

private:
  detail::handle at_;
  detail::aggregate_node windows_;
};

// One key's part of process(), for the length of a call.
template <class K, class State, class Out>
class process_context {
public:
  explicit process_context(const detail::process_node::call& call) : call_(call) {}

  std::optional<State> state; // kept for the key's next call; reset() deletes it

  [[nodiscard]] K key() const { return detail::decode<K>(call_.key); }
  // Of the record, or of the timer that fires.
  [[nodiscard]] int64_t time() const { return call_.time; }
  // Replaces the key's timer. It fires once, when event time has reached `time_ms`.
  void set_timer(int64_t time_ms) { call_.timer = time_ms; }
  void cancel_timer() { call_.timer = detail::never; }
  // With this key, at time().
  void emit(const Out& value) { call_.out.emit(&value); }

private:
  const detail::process_node::call& call_;
};

template <class K, class Out, class Left, class Right>
class joined_stream;

// The functions of filter, map, flat_map and key_by take (const V&) or (const K&, const V&). Operators with state skip null
// keys and values, and see the content of a std::optional.
template <class K, class V>
class stream {
  using content = detail::content_t<V>;

public:
  explicit stream(detail::handle at) : at_(std::move(at)) {}

  // -- without state ---

  template <class F>
  [[nodiscard]] stream filter(F keep) const {
    return transform<V>([keep = std::move(keep)](const detail::element& record, detail::emitter& out) {
      detail::call_with<K, V>(keep, record, [&](bool kept) {
        if (kept) out.emit(record.value);
      });
    });
  }

  // Folds the records of one commit that have the same key(const V&), a std::string_view into the value, by add(Out&, const V&).
  // The result has their latest time, and the headers of the last. No operator with event time may follow.
  template <class Out, class Key, class Add>
  [[nodiscard]] stream<unkeyed, Out> combine(Key key, Add add) const {
    return stream<unkeyed, Out>{at_.then(
        detail::combine_node{[key = std::move(key)](const void* value) { return key(detail::as<V>(value)); },
                             [] { return detail::make_box(Out{}); },
                             [add = std::move(add)](void* held, const void* value) {
                               add(*static_cast<Out*>(held), detail::as<V>(value));
                             }})};
  }

  template <class F, class Out = detail::owned_t<detail::call_result_t<K, V, F>>>
  [[nodiscard]] stream<K, Out> map(F f) const {
    return transform<Out>([f = std::move(f)](const detail::element& record, detail::emitter& out) {
      detail::call_with<K, V>(f, record, [&](auto&& value) { detail::emit_as<Out>(out, value); });
    });
  }

  // `f` returns a range.
  template <class F, class Out = detail::owned_t<std::ranges::range_value_t<detail::call_result_t<K, V, F>>>>
  [[nodiscard]] stream<K, Out> flat_map(F f) const {
    return transform<Out>([f = std::move(f)](const detail::element& record, detail::emitter& out) {
      detail::call_with<K, V>(f, record, [&](auto&& values) {
        for (auto&& value : values)
          detail::emit_as<Out>(out, value);
      });
    });
  }

  [[nodiscard]] stream merge(const stream& other) const {
    auto pass = [](const detail::element& record, detail::emitter& out) { out.emit(record.value); };
    return stream{at_.then(detail::transform_node{pass}, other.at_)};
  }

  // Sends each record through the topic APP.NAME.repartition to the task of its new key. Null keys are skipped.
  template <class F, class Key = detail::owned_t<detail::call_result_t<K, V, F>>>
  [[nodiscard]] stream<detail::content_t<Key>, V> key_by(const std::string& name, F f) const {
    auto key = [f = std::move(f)](const detail::element& record, std::string& out) {
      bool has_key = false;
      detail::call_with<K, V>(f, record, [&](auto&& chosen) {
        const Key& owned = static_cast<Key>(chosen);
        has_key = detail::encode<Key>(&owned, out);
      });
      return has_key;
    };
    at_.then(
        detail::repartition_node{name, std::move(key), detail::encode<V>, detail::codec_version<content>()});
    auto source = detail::make_source<detail::content_t<Key>, V>(at_.of->repartition_topic(name), {});
    source.repartition = name;
    return stream<detail::content_t<Key>, V>{{at_.of, at_.of->add({std::move(source), {}})}};
  }

  // Changes the key for write(), without a repartition. `f` returns text, or a std::optional of it.
  template <class F>
  [[nodiscard]] stream<unkeyed, V> with_key(F f) const {
    auto apply = [f = std::move(f)](const detail::element& record, detail::emitter& out) {
      detail::call_with<K, V>(f, record, [&](const auto& key) { out.emit_with_key(key, record.value); });
    };
    return stream<unkeyed, V>{at_.then(detail::transform_node{std::move(apply)})};
  }

  // A missing topic is created. Records keep their time as their timestamp, and all headers but the named ones.
  void write(std::string topic, std::vector<std::string> dropped_headers = {}) const {
    at_.then(detail::sink_node{std::move(topic), detail::encode<V>, std::move(dropped_headers)});
  }

  // -- aggregates ---

  // add(State&, const V&)
  template <class State, class Add>
  [[nodiscard]] aggregated<K, State> aggregate(std::string name, State initial,
                                               Add add) const requires detail::keyed<K> {
    return aggregated<K, State>{
        at_.then(detail::make_aggregate<V>({}, std::move(name), std::move(initial), std::move(add)))};
  }
  [[nodiscard]] aggregated<K, int64_t> count(std::string name) const requires detail::keyed<K> {
    return aggregate(std::move(name), int64_t{0}, detail::increment);
  }

  // `calendar` serves --time-zone of the commands, and requires a size and an advance of whole days.
  [[nodiscard]] windowed_stream<K, V>
  window(const hopping& w,
         std::optional<detail::day_calendar> calendar = {}) const requires detail::keyed<K> {
    return {at_,
            {.windows = detail::aggregate_node::shape::hopping,
             .size = w.size.ms,
             .advance = w.advance.ms,
             .grace = w.grace.ms,
             .calendar = std::move(calendar)}};
  }
  [[nodiscard]] windowed_stream<K, V> window(const tumbling& w) const requires detail::keyed<K> {
    return window(hopping{w.size, w.size, w.grace});
  }
  [[nodiscard]] session_stream<K, V> window(const session& w) const requires detail::keyed<K> {
    return {at_, {.windows = detail::aggregate_node::shape::session, .size = w.gap.ms, .grace = w.grace.ms}};
  }

  // -- tables ---

  // A null value deletes its key. Unless V is a std::optional, nulls get here only straight from read().
  [[nodiscard]] table<detail::content_t<K>, content>
  to_table(std::string name) const requires detail::keyed<K> {
    return table<detail::content_t<K>, content>{
        at_.then(detail::table_node{std::move(name), detail::state_type_of<content>(), detail::unwrap<V>})};
  }

  // f(const V&, const Row&)
  template <class Row, class F>
  [[nodiscard]] auto join(const table<detail::content_t<K>, Row>& rows, F f) const {
    return join_table<false>(rows, std::move(f));
  }
  // f(const V&, const Row*), with nullptr where the table lacks the key
  template <class Row, class F>
  [[nodiscard]] auto left_join(const table<detail::content_t<K>, Row>& rows, F f) const {
    return join_table<true>(rows, std::move(f));
  }

  // -- stream joins ---

  // A further condition on a pair with equal keys and close times. A pair that fails it is no match.
  template <class Right>
  using match_condition = std::function<bool(const content&, const detail::content_t<Right>&)>;

  // f(const V&, const Right&)
  template <class Right, class F>
  [[nodiscard]] auto join(std::string name, const stream<K, Right>& right, join_window w, F f,
                          match_condition<Right> matches = {}) const requires detail::keyed<K> {
    return join_stream<false>(std::move(name), right, w, std::move(f), std::move(matches));
  }
  // f(const V&, const Right*), with nullptr for a record that has found no match in time
  template <class Right, class F>
  [[nodiscard]] auto left_join(std::string name, const stream<K, Right>& right, join_window w, F f,
                               match_condition<Right> matches = {}) const requires detail::keyed<K> {
    return join_stream<true>(std::move(name), right, w, std::move(f), std::move(matches));
  }

  // -- anything else ---

  // f(process_context<K, State, Out>&, const V*), with nullptr when the key's timer fires
  template <class State, class Out, class F>
  [[nodiscard]] stream<K, Out> process(std::string name, F f) const requires detail::keyed<K> {
    auto apply = [f = std::move(f)](const detail::process_node::call& call) {
      process_context<K, State, Out> context{call};
      auto* held = static_cast<State*>(call.state.get());
      if (held != nullptr) context.state = std::move(*held);
      f(context, static_cast<const content*>(call.value));
      if (!context.state)
        call.state.reset();
      else if (held != nullptr)
        *held = std::move(*context.state);
      else
        call.state = detail::make_box<State>(std::move(*context.state));
    };
    return stream<K, Out>{at_.then(detail::process_node{std::move(name), detail::state_type_of<State>(),
                                                        detail::unwrap<V>, std::move(apply)})};
  }

protected:
  detail::handle at_;

private:
  template <class, class>
  friend class stream;

  template <class Out, class Apply>
  stream<K, Out> transform(Apply apply) const {
    return stream<K, Out>{at_.then(detail::transform_node{std::move(apply)})};
  }

  template <bool KeepsUnmatched, class Key, class Row, class F>
  auto join_table(const table<Key, Row>& rows, F f) const {
    at_.of->mixes_topologies = at_.of->mixes_topologies || rows.at_.of != at_.of;
    return stream<K, detail::join_result_t<content, Row, KeepsUnmatched, F>>{
        at_.then(detail::table_join_node{rows.at_.at.node, KeepsUnmatched, detail::unwrap<V>,
                                         detail::make_joiner<content, Row, KeepsUnmatched>(std::move(f))})};
  }

  template <bool KeepsUnmatched, class Right, class F>
  auto join_stream(std::string name, const stream<K, Right>& right, join_window w, F f,
                   match_condition<Right> matches) const {
    using match = detail::content_t<Right>;
    detail::stream_join_node node{std::move(name),
                                  w.within.ms,
                                  w.grace.ms,
                                  KeepsUnmatched,
                                  detail::state_type_of<content>(),
                                  detail::state_type_of<match>(),
                                  detail::unwrap<V>,
                                  detail::unwrap<Right>,
                                  detail::make_joiner<content, match, KeepsUnmatched>(std::move(f))};
    if (matches)
      node.matches = [matches = std::move(matches)](const void* one, const void* other) {
        return matches(detail::as<content>(one), detail::as<match>(other));
      };
    return joined_stream<K, detail::join_result_t<content, match, KeepsUnmatched, F>, V, Right>{
        at_.then(std::move(node), right.at_)};
  }
};

template <class K, class Out, class Left, class Right>
class joined_stream : public stream<K, Out> {
public:
  using stream<K, Out>::stream;
  // The records of each side that came after their grace.
  [[nodiscard]] stream<K, Left> late() const {
    return stream<K, Left>{this->at_.select(detail::output::late)};
  }
  [[nodiscard]] stream<K, Right> late_right() const {
    return stream<K, Right>{this->at_.select(detail::output::late_right)};
  }
};

template <class K, class State>
class aggregated_table {
public:
  explicit aggregated_table(detail::handle at) : at_(std::move(at)) {}
  // The group's aggregate after each change of one of its rows; null when its last row has gone.
  [[nodiscard]] stream<K, std::optional<State>> updates() const {
    return stream<K, std::optional<State>>{at_};
  }

private:
  detail::handle at_;
};

// The groups of a table's rows.
template <class K, class V>
class grouped_table {
public:
  explicit grouped_table(detail::handle at) : at_(std::move(at)) {}

  // add(State&, const V&); subtract(State&, const V&) undoes it, and gets only values that were added. For a changed row
  // that stays in its group, `subtract` runs first, and there is one update. That of a group without rows is null.
  template <class State, class Add, class Subtract>
  [[nodiscard]] aggregated_table<K, State> aggregate(std::string name, State initial, Add add,
                                                     Subtract subtract) const {
    return aggregated_table<K, State>{at_.then(
        detail::make_group(std::move(name), std::move(initial), detail::make_update<State, V>(std::move(add)),
                           detail::make_update<State, V>(std::move(subtract))))};
  }
  [[nodiscard]] aggregated_table<K, int64_t> count(std::string name) const {
    auto by = [](int64_t step) {
      return [step](void* count, std::string_view) { *static_cast<int64_t*>(count) += step; };
    };
    return aggregated_table<K, int64_t>{
        at_.then(detail::make_group(std::move(name), int64_t{0}, by(1), by(-1)))};
  }

private:
  detail::handle at_;
};

// The present rows of a topic: a record replaces the row of its key, and a null value deletes it.
template <class K, class V>
class row_table {
public:
  explicit row_table(detail::handle at) : at_(std::move(at)) {}

  // `f` takes (const V&) or (const K&, const V&), and returns the key of the row's group; an empty std::optional leaves
  // the row out. Changes go through the topic APP.NAME.repartition.
  template <class F, class Key = detail::owned_t<detail::call_result_t<K, V, F>>>
  [[nodiscard]] grouped_table<detail::content_t<Key>, V> group_by(const std::string& name, F f) const {
    const auto grouping = at_.of->readers_of(at_.at.node).size();
    auto& contribute = std::get<detail::row_node>(at_.of->nodes[at_.at.node].kind).contribute;
    contribute = [earlier = std::move(contribute), f = std::move(f), grouping](const detail::stored_row& row,
                                                                               detail::contribution& out) {
      if (earlier) earlier(row, out);
      const auto value = codec<V>::decode(row.columns);
      detail::call_with<K, V>(f, {row.key, &value}, [&](auto&& chosen) {
        const Key& owned = static_cast<Key>(chosen);
        if (std::string group; detail::encode<Key>(&owned, group))
          out.items.push_back({std::move(group), std::string{row.columns}, grouping});
      });
    };
    return grouped_table<detail::content_t<Key>, V>{detail::group_rows(at_, name)};
  }

private:
  detail::handle at_;
};

class topology {
public:
  // Processes with one application id share the work. It also names their consumer group and their internal topics.
  explicit topology(std::string application) : graph_(std::make_shared<detail::graph>()) {
    graph_->application = std::move(application);
  }

  // Records with a null key or value are skipped and counted, unless that type is a std::optional.
  template <class K, class V>
  [[nodiscard]] stream<K, V> read(std::string topic, read_options<V> options = {}) {
    return stream<K, V>{
        {graph_, graph_->add({detail::make_source<K, V>(std::move(topic), std::move(options)), {}})}};
  }

  // Reads a topic as a table, for aggregates that follow updates and deletions. The rows are stored under `name`. A record
  // that cannot be decoded is bad, and if it is skipped, its key has no row.
  template <class K, class V>
  [[nodiscard]] row_table<K, V> read_table(std::string name, std::string topic) {
    static_assert(!detail::is_optional<K> && !detail::is_optional<V>, "a row has a key and a value");
    auto read = [](const client::received& in, std::string& columns) {
      if (!in.key || !in.value) return false;
      if constexpr (!std::is_same_v<K, std::string>) detail::decode<K>(in.key);
      if constexpr (!std::is_same_v<V, std::string>) detail::decode<V>(in.value);
      columns += *in.value;
      return true;
    };
    return row_table<K, V>{read_rows(
        std::move(topic),
        {.name = std::move(name), .read = read, .contribute = {}, .version = detail::codec_version<V>()})};
  }

  // Allows a name to vanish from the topology, and deletes its topics.
  void forget(std::string name) { graph_->forgotten.insert(std::move(name)); }
  // Records a text with a name, such as the meaning of its state. A start with another text is refused.
  void tag(const std::string& name, std::string text) { graph_->tags[name] = std::move(text); }

  [[nodiscard]] const detail::graph& internals() const { return *graph_; }

private:
  [[nodiscard]] detail::handle read_rows(std::string topic, detail::row_node rows);

  std::shared_ptr<detail::graph> graph_;
};

} // namespace pessoa::streams
