// The operators of a statement whose meaning depends on the types of their operands, for the checks of stored queries.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace pessoa::sql {

struct statement;

struct typed_operation {
  enum class meaning : uint8_t {
    keeps_fraction,
    divides_integers,
    divides_described_integers,
    merges_json,
    compares_key_bytes,
    takes_element,
    names_topic
  };
  std::string text; // in the normal form
  meaning is;
};
using typed_operations = std::map<size_t, typed_operation>; // by position

// Release 0.6 kept the fraction of described integers, joined JSON as text, and compared keys as times. It had no
// subscripts of arrays, and no _topic.
struct changed_results {
  std::string cause;
  std::string remedy; // ends with the statement that keeps the former results
};
// None if the statement means what it did there.
std::optional<changed_results> find_changed_results(const typed_operations& operations, const statement& in);

// A normal form without the casts in a::numeric / b, which that remedy adds.
std::string without_fraction_casts(const std::string& text);

} // namespace pessoa::sql
