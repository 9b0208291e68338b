// A checked statement, with everything compiled that running it needs. It holds no state.
//
// A query that ends, and a view, have a tree of operators (operator_plan.hpp). All others take one record at a time. Those
// with nested forms have a tree for that too (stream_shape.hpp), and the rest have this shape:
//
//   record -> columns of its source -> filter -> joins -> where -> select list
//                                                               -> group -> having -> select list
#pragma once

#include "schema/remedy_wording.hpp"
#include "services/sql/evaluator/aggregate.hpp"

#include <map>

namespace pessoa::sql {

using descriptions_by_topic = std::map<std::string, std::shared_ptr<const types::record_description>>;

// The meaning of empty text in a member. Among linked_parts, an earlier one outweighs a later one.
enum class empty_text : uint8_t { text, null, by_other_values };

// The values of a member, apart from NULL and empty text. A later one outweighs an earlier one.
enum class member_content : uint8_t { nothing, numbers_or_times, other };

// The records' evidence about a member. It settles the type of one without a description; see settled_types.hpp.
struct field_sample {
  member_content content = member_content::nothing;
  bool has_empty_text = false;
  bool has_fraction = false; // in a number that is text
};
using field_samples = std::map<std::string, field_sample>; // by sample_name()

// A record's key before it is decoded. Only the planner can spell this name.
inline constexpr const char* stored_key_name = ",stored key";

// A column of a source.
struct field {
  enum class origin : uint8_t {
    member,
    key_member,
    key,
    stored_key,
    value,
    time,
    topic,
    partition,
    offset,
    header
  };
  origin from = origin::member;
  member_path path; // of a member; a header's name is its one step
  std::string name; // for messages
  empty_text empty_is = empty_text::text;
  bool is_tested_for_null = false;
  bool has_alternative = false; // in coalesce()
  bool is_guess = true;         // only the planner has named it, so it may well be absent
  member_use use = {};
  // Within the source's description, also if the query does not compute by it. Null if that has no such column.
  const types::described_column* described = nullptr;
  std::optional<field_sample> sample = {}; // of a continuous query
  bool takes_only_values = false;          // by that, other text than numbers and times does not fit
  // -- of a part that expressions take from another field, and that is here only for the reader; see part_values.hpp ---
  std::optional<size_t> holder = {}; // the slot of that field, whose path lacks the last step
  std::string written = {};          // as the statement can name it, if that is not its path

  [[nodiscard]] bool is_member() const { return from == origin::member || from == origin::key_member; }
  [[nodiscard]] bool is_star() const { return from == origin::member && path.empty(); }
};

// A source, and the slot of one of its fields.
using field_place = std::pair<size_t, size_t>;

// The index of a source's own columns in a row.
constexpr size_t place_in_row(size_t source) { return source % sources_max; }

struct source_plan {
  std::string topic;
  bool is_table = false;
  bool is_compacted = false, reads_changes = false; // the latter: it is written as changes(topic)
  std::vector<field> fields = {};
  expressions filter = {};                      // needs no other source
  std::set<std::string> qualifiers = {};        // as they were written; each hides a member of that name
  std::vector<std::string> hidden_members = {}; // names that GROUP BY takes for aliases
  std::shared_ptr<const types::record_description> description = {}; // null: the topic has none
  bool uses_description = false;                                     // its types and defaults decide results
  std::optional<std::string> only_key = {}; // the filter passes no record whose _key has other bytes
  bool may_end_early = false;               // a LIMIT can be reached before its end
  // -- of a continuous query ---
  std::set<std::string> value_members = {};   // of its star: those whose empty text is NULL
  size_t position = 0;                        // in the statement
  std::optional<expression> window_time = {}; // of a stream in a tree, by its own columns
  bool awaits_sample = false;                 // it needs another plan as soon as the topic has a record
  // -- of a table or stream that is joined to each record of the first source ---
  bool is_left_join = false;
  expressions keys = {}, probe_keys = {}; // equal in pairs; the latter are of earlier sources
  expressions condition = {};             // has the equalities too
  std::string key_text = {};              // of the equalities

  [[nodiscard]] std::optional<size_t> slot_of(const field& wanted) const {
    for (size_t slot = 0; slot < fields.size(); ++slot)
      if (fields[slot].from == wanted.from && fields[slot].path == wanted.path) return slot;
    return std::nullopt;
  }
  // Null unless the query computes with the field by that type.
  [[nodiscard]] const types::data_type* type_of(const field& member) const {
    return uses_description && member.described != nullptr ? &member.described->type : nullptr;
  }
};

// Two records can match only if the second's time minus the first's lies in [lower, upper], in microseconds.
struct stream_join_plan {
  std::array<expression, 2> times;
  int64_t lower = 0, upper = 0;
  std::string definition = {}; // of its stored state
};

struct window_plan {
  bool is_session = false;
  expression time;
  int64_t size_ms = 0, advance_ms = 0; // of a session, the size is the gap
  bool has_local_days = false;         // both stand for calendar days of the zone
};

// The rows of its results have the keys at index 0, the aggregates' results at 1, and the window's bounds at 2.
struct grouping_plan {
  struct total {
    sql::aggregate of;
    size_t slot; // among the results
    std::string text;
  };
  expressions keys;
  std::vector<std::string> key_texts, key_names;
  std::optional<window_plan> window;
  std::vector<total> totals;
  expressions having;     // without a tree
  std::string definition; // of its stored state
};

struct output_column {
  std::string name; // of a star: the prefix for names that are taken, or for all if there are several stars
  expression value;
  bool is_star = false;
};

// Members that a query matches with each other. Their types decide how.
struct linked_members {
  std::shared_ptr<member_use> root;
  std::vector<field_place> places;
};

// Parts of members whose values one expression gives. If their other values make their empty text NULL, their uses
// say so.
struct linked_parts {
  std::vector<field_place> places;
  member_uses uses;
};

struct tree_plan;

struct plan {
  types::time_zone zone;
  remedy_wording wording = remedy_wording::command;
  std::vector<source_plan> sources = {};
  std::shared_ptr<const tree_plan> tree = {};
  bool takes_records = false; // with a tree: one at a time
  // -- of a query that takes one record at a time ---
  std::optional<stream_join_plan> stream_join = {};
  expressions where = {};
  std::optional<grouping_plan> grouping = {};
  // -- of all ---
  std::vector<output_column> columns = {}; // with a tree, they have only their names
  std::string statement = {};
  bool ends = false;
  // Results that are written with AS _key, AS _time and AS _value. The last is the only column. Unless the query is a view, the
  // others follow the columns in each result, in this order.
  bool sets_key = false, sets_time = false, sets_value = false;
  bool only_lists = false; // it ends, and neither groups nor joins
  std::vector<std::string> warnings = {};
  std::vector<linked_members> links = {}; // each matched member is in one
  std::vector<linked_parts> parts = {};
  typed_operations operations = {};
  std::optional<field_samples> samples = {}; // see plan_options
  // -- of an INSERT ---
  types::record_description results = {};
  // For each field that is read only as an argument of coalesce, the other fields there. All go by their names.
  std::map<std::string, std::set<std::string>> alternatives = {};

  [[nodiscard]] const window_plan* window() const {
    return grouping && grouping->window ? &*grouping->window : nullptr;
  }
  // The name under which a member of that star is written.
  [[nodiscard]] std::string name_in_star(const output_column& star, std::string member) const {
    for (const auto& each : columns)
      if ((each.is_star && &each != &star) || each.name == member) return star.name + member;
    return member;
  }
  // Whether a continuous result replaces the earlier one with its key.
  [[nodiscard]] bool writes_table() const {
    return is_view() || sources.front().is_table || (grouping && !grouping->window);
  }
  [[nodiscard]] bool is_view() const { return tree && !ends && !takes_records; }
};

} // namespace pessoa::sql
