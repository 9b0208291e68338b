// A topology without its types: topology.hpp builds it, the library's tasks run it. Not for programs to use.
#pragma once

#include "pessoa/record.hpp"

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace pessoa::streams::detail {

inline constexpr int64_t never = std::numeric_limits<int64_t>::max();

struct box_deleter {
  void (*destroy)(void*) = nullptr;
  void operator()(void* value) const { destroy(value); }
};
// Owns a value of a type that only its node's functions know.
using box = std::unique_ptr<void, box_deleter>;

template <class T>
box make_box(T value) {
  return box{new T(std::move(value)), {[](void* held) { delete static_cast<T*>(held); }}};
}

// A record between two operators. Everything is borrowed for the length of a call.
struct element {
  std::optional<std::string_view> key;
  const void* value = nullptr;
  int64_t time = 0;
  std::span<const client::header_ref> headers = {};
};

class emitter {
public:
  virtual void emit(const void* value) = 0;
  virtual void emit_with_key(std::optional<std::string_view> key, const void* value) = 0;

protected:
  ~emitter() = default;
};

// The content of a std::optional, or nullptr; any other value itself.
using unwrapper = const void* (*)(const void*);
// Appends the bytes. False: the value is null.
using encoder = bool (*)(const void*, std::string&);

struct state_type {
  encoder encode = nullptr;
  box (*decode)(std::string_view) = nullptr;
  box (*copy)(const void*) = nullptr;
  int version = 1;
};

// -- nodes ---

struct source_node {
  struct decoded {
    box value; // null: the record has no value, and the stream's type cannot say so
    int64_t time = 0;
    bool is_unmatched = false;
    std::string drop_reason = {};
  };
  std::string topic;
  std::string repartition; // the name of the key_by() that writes the topic, if one does
  bool accepts_null_keys = false;
  std::function<decoded(const client::received&)> decode;
  std::function<bool(const client::received&)> gate = {};
  bool sees_tombstones = false;
  bool is_table = false;
  bool may_drop = false; // some records get a drop_reason
};

struct transform_node {
  std::function<void(const element&, emitter&)> apply;
};

// Holds records back until the task commits, and then sends on one for each key.
struct combine_node {
  std::function<std::string_view(const void* value)> key;
  std::function<box()> initial;
  std::function<void(void* held, const void* value)> add;
};

struct sink_node {
  std::string topic;
  encoder encode = nullptr;
  std::vector<std::string> dropped_headers = {};
};

struct repartition_node {
  std::string name;
  std::function<bool(const element&, std::string&)> key; // as an encoder
  encoder encode = nullptr;
  int version = 1;
};

// Days whose lengths vary, numbered from 1 January 1970. Times are milliseconds.
struct day_calendar {
  std::string name; // a part of the definition of stored state
  std::function<int64_t(int64_t day)> start_of;
  std::function<int64_t(int64_t time)> day_of; // the last that begins at or before it
};

struct aggregate_node {
  enum class shape : uint8_t { unwindowed, hopping, session };
  std::string name;
  shape windows = shape::unwindowed;
  int64_t size = 0, advance = 0, grace = 0; // of a session, `size` is the gap
  state_type type;
  unwrapper unwrap = nullptr;
  std::function<box()> initial;
  std::function<void(void* state, const void* value)> add;
  std::function<void(void* state, const void* later)> merge;
  void (*emit_windowed)(int64_t start, int64_t end, const void* state, emitter&) = nullptr;
  std::optional<day_calendar> calendar = {}; // each 24 hours of size and advance stand for one of its days
};

struct table_node {
  std::string name;
  state_type type;
  unwrapper unwrap = nullptr;
};

// `right` is null where a left join has no match.
using joiner = std::function<void(const void* left, const void* right, emitter&)>;

struct table_join_node {
  size_t table = 0;
  bool keeps_unmatched = false;
  unwrapper unwrap = nullptr;
  joiner join;
};

struct stream_join_node {
  std::string name;
  int64_t within = 0, grace = 0;
  bool keeps_unmatched = false;
  state_type left, right;
  unwrapper unwrap_left = nullptr, unwrap_right = nullptr;
  joiner join;
  std::function<bool(const void* left, const void* right)> matches = {}; // none: all pairs do
};

struct process_node {
  struct call {
    std::string_view key;
    const void* value; // null: the timer fires
    int64_t time;
    box& state;
    int64_t& timer; // never: none
    emitter& out;
  };
  std::string name;
  state_type type;
  unwrapper unwrap = nullptr;
  std::function<void(const call&)> apply;
};

// -- tables whose rows change (docs/internals/protocols/tables.md) ---
//
//   source -> row_node -> repartition_node, source -> group_node -> ...
//
// topology::read_rows() and group_rows() build this chain. The functions of both nodes run on the worker's thread. An
// exception stops the worker, unless a comment says otherwise.

// Of a stored row, with its contribution.
inline constexpr size_t row_bytes_max = 1 << 20;

// The share of one row in the groups.
struct contribution {
  struct item {
    std::string group;   // the key in the repartition; a row is bad if one has more than 4 KiB
    std::string value;   // for the functions of the group_node
    size_t grouping = 0; // counts the calls of group_rows() on this table
    friend bool operator==(const item&, const item&) = default;
  };

  // In any order.
  std::vector<item> items;
  // The reason. The items of a bad row are ignored.
  std::optional<std::string> bad;
};

struct stored_row {
  std::string_view key, columns;
};

// Keeps each row of a table with its last contribution, and sends on the differences. It rereads its partition when the
// tag `statement_tag` changes, so `contribute` never gets the columns of another statement.
struct row_node {
  std::string name;
  // Is called for every record, also without a key or value, and appends the columns that `contribute` needs. False: the
  // key has no row now. A std::exception makes a bad record, which retracts the row. A record without a key that passes is
  // counted as null.
  std::function<bool(const client::received&, std::string& columns)> read;
  // Fills an empty contribution. It may be called at any time, and must depend only on the row.
  std::function<void(const stored_row&, contribution&)> contribute;
  int version = 1;
};

// Applies one row's change to a group: all retractions, then all additions, then `result`. It counts the items itself,
// and deletes a group that has none after a whole change. Such a group gets a tombstone.
struct group_node {
  using update = std::function<void(void* state, std::string_view item)>;
  std::string name;
  state_type type; // `copy` is not used
  std::function<box()> initial;
  // `subtract` gets only items that were added. Neither can refuse an item.
  update add, subtract;
  box (*result)(const void* state) = nullptr;
  box (*tombstone)() = nullptr; // of the type of the results: an empty std::optional
};

enum class output : uint8_t { main, updates, late, late_right };
inline constexpr size_t output_count = 4;

struct port {
  size_t node = 0;
  output from = output::main;
};

struct node {
  std::variant<source_node, transform_node, combine_node, sink_node, repartition_node, aggregate_node,
               table_node, table_join_node, stream_join_node, process_node, row_node, group_node>
      kind;
  std::vector<port> inputs; // all of earlier nodes
};

struct graph {
  std::string application;
  std::vector<node> nodes;
  std::set<std::string> forgotten;
  std::map<std::string, std::string> tags; // by name
  bool mixes_topologies = false;

  port add(node added) {
    nodes.push_back(std::move(added));
    return {nodes.size() - 1};
  }
  // The nodes that have this one as their first input, in order.
  [[nodiscard]] std::vector<size_t> readers_of(size_t index) const {
    std::vector<size_t> out;
    for (size_t i = index + 1; i < nodes.size(); ++i)
      if (!nodes[i].inputs.empty() && nodes[i].inputs.front().node == index) out.push_back(i);
    return out;
  }
  [[nodiscard]] std::string repartition_topic(const std::string& name) const {
    return application + "." + name + ".repartition";
  }
};

} // namespace pessoa::streams::detail
