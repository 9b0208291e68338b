// Wraps users' types and functions for graph.hpp. Not for programs to use.
#pragma once

#include "pessoa/streams/codec.hpp"
#include "pessoa/streams/graph.hpp"

#include <type_traits>

namespace pessoa::streams {

// The key type of a stream whose keys are passed on unread, null or not. Such a stream has no state before key_by().
struct unkeyed {};

namespace detail {

template <class T>
struct optional_traits : std::false_type {
  using content = T;
};
template <class T>
struct optional_traits<std::optional<T>> : std::true_type {
  using content = T;
};
template <class T>
inline constexpr bool is_optional = optional_traits<T>::value;
template <class T>
using content_t = typename optional_traits<T>::content;

// Functions may return views and literals; streams own their text.
template <class T>
using owned_t = std::conditional_t<
    std::is_convertible_v<T, std::string_view> && !std::is_same_v<std::decay_t<T>, nlohmann::json>,
    std::string, std::decay_t<T>>;

template <class T>
const T& as(const void* value) {
  return *static_cast<const T*>(value);
}

template <class T>
const void* unwrap(const void* value) {
  if constexpr (is_optional<T>)
    return as<T>(value) ? &*as<T>(value) : nullptr;
  else
    return value;
}

template <class T>
bool encode(const void* value, std::string& out) {
  const void* content = unwrap<T>(value);
  if (content != nullptr) out += codec<content_t<T>>::encode(as<content_t<T>>(content));
  return content != nullptr;
}

// Requires: there are bytes, unless T can do without.
template <class T>
T decode(const std::optional<std::string_view>& bytes) {
  if constexpr (std::is_same_v<T, unkeyed>)
    return {};
  else if constexpr (is_optional<T>)
    return bytes ? T{codec<content_t<T>>::decode(*bytes)} : T{};
  else
    return codec<T>::decode(*bytes);
}

template <class T>
constexpr int codec_version() {
  if constexpr (requires { codec<T>::version; })
    return codec<T>::version;
  else
    return 1;
}

template <class T>
state_type state_type_of() {
  return {encode<T>, [](std::string_view bytes) { return make_box<T>(codec<T>::decode(bytes)); },
          [](const void* value) { return make_box<T>(as<T>(value)); }, codec_version<T>()};
}

// Calls f(value), or f(key, value) if it takes both. The key lives until `use` has the result.
template <class K, class V, class F, class Use>
void call_with(const F& f, const element& record, Use&& use) {
  if constexpr (std::is_invocable_v<const F&, const V&>)
    use(std::invoke(f, as<V>(record.value)));
  else
    use(std::invoke(f, decode<K>(record.key), as<V>(record.value)));
}

template <class K, class V, class F>
using call_result_t = typename std::conditional_t<std::is_invocable_v<const F&, const V&>,
                                                  std::invoke_result<const F&, const V&>,
                                                  std::invoke_result<const F&, const K&, const V&>>::type;

template <class T, class Value>
void emit_as(emitter& out, Value&& value) {
  if constexpr (std::is_same_v<std::decay_t<Value>, T>) {
    out.emit(&value);
  } else {
    const T converted(std::forward<Value>(value));
    out.emit(&converted);
  }
}

// The right argument of a join's function: a reference, or for a left join a pointer that may be null.
template <class Right, bool KeepsUnmatched>
using match_t = std::conditional_t<KeepsUnmatched, const Right*, const Right&>;
template <class Left, class Right, bool KeepsUnmatched, class F>
using join_result_t = owned_t<std::invoke_result_t<const F&, const Left&, match_t<Right, KeepsUnmatched>>>;

template <class Left, class Right, bool KeepsUnmatched, class F>
joiner make_joiner(F f) {
  using joined = join_result_t<Left, Right, KeepsUnmatched, F>;
  return [f = std::move(f)](const void* left, const void* right, emitter& out) {
    if constexpr (KeepsUnmatched)
      emit_as<joined>(out, f(as<Left>(left), static_cast<const Right*>(right)));
    else
      emit_as<joined>(out, f(as<Left>(left), as<Right>(right)));
  };
}

template <class V, class State, class Add>
aggregate_node make_aggregate(aggregate_node node, std::string name, State initial, Add add) {
  node.name = std::move(name);
  node.type = state_type_of<State>();
  node.unwrap = unwrap<V>;
  node.initial = [initial = std::move(initial)] { return make_box<State>(initial); };
  node.add = [add = std::move(add)](void* state, const void* value) {
    static_assert(std::is_void_v<std::invoke_result_t<const Add&, State&, const content_t<V>&>>,
                  "an aggregate's function changes its first argument, and returns nothing");
    add(*static_cast<State*>(state), as<content_t<V>>(value));
  };
  node.emit_windowed = [](int64_t start, int64_t end, const void* state, emitter& out) {
    emit_as<windowed<State>>(out, windowed<State>{start, end, as<State>(state)});
  };
  return node;
}

template <class State, class V, class F>
group_node::update make_update(F f) {
  static_assert(std::is_void_v<std::invoke_result_t<const F&, State&, const V&>>,
                "an aggregate's function changes its first argument, and returns nothing");
  return [f = std::move(f)](void* state, std::string_view row) {
    const auto& value = codec<V>::decode(row);
    f(*static_cast<State*>(state), value);
  };
}

template <class State>
group_node make_group(std::string name, State initial, group_node::update add, group_node::update subtract) {
  return {std::move(name),
          state_type_of<State>(),
          [initial = std::move(initial)] { return make_box<State>(initial); },
          std::move(add),
          std::move(subtract),
          [](const void* state) {
            return make_box(std::optional<State>{std::in_place, as<State>(state)});
          },
          [] { return make_box(std::optional<State>{}); }};
}

} // namespace detail
} // namespace pessoa::streams
