// One statement of the setting `select`, compiled. It works on one record at a time, so it neither joins nor groups.
#pragma once

#include "pessoa/error.hpp"
#include "services/sql/planner/plan.hpp"

#include <set>

namespace pessoa::connect {

struct select_statement {
  enum class value_form : uint8_t {
    unchanged, // the select list is a star
    object,
    text, // of the one result, which is AS _value
  };

  std::string topic; // of FROM; empty if it has none
  sql::source_syntax::reading read_as = sql::source_syntax::reading::by_topic;
  std::shared_ptr<const sql::plan> values; // with WHERE
  std::shared_ptr<const sql::plan> key;    // of the result AS _key; null: records keep their keys
  std::string key_text;                    // its expression in a normal form
  value_form form = value_form::object;
  std::set<std::string> computed; // the names of the results that are more than a column
  std::optional<sql::changed_results> since_former_release;
  bool filters = false;
  bool key_reads_only_key = true; // so a tombstone gets the same new key as its row
  bool drops_keys = false;        // NULL AS _key
  bool reads_position = false;    // _partition or _offset
};

inline constexpr const char* remedy_for_clash =
    "list the fields instead of *, or give the result another name";

// Messages name `topic` if the text has no FROM. Error: invalid_argument, with the position and a form that works.
client::result<select_statement>
compile_select(const std::string& text, const types::time_zone& zone, const std::string& topic,
               std::shared_ptr<const types::record_description> description = {});

// Of the records that the statement gives. None if they are no objects. Requires: it was compiled with a description.
std::optional<types::record_description> describe_selected(const select_statement& of);

} // namespace pessoa::connect
