// The remedies, and the names of options in them, that programs word differently. remedies.cpp has the one table of their words.
#pragma once

#include "schema/remedy_wording.hpp"

#include <cstdint>
#include <string>

namespace pessoa {

enum class remedy_code : uint8_t {
  // -- names of options ---
  delimiter,
  header_line,
  key_field,
  format_csv,
  format_json,
  format_jsonl,
  other_registry,
  decoding_only_values,
  // -- input ---
  numbers_need,
  for_key_field,
  store_objects_as_values,
  store_gaps_as_null,
  choose_number_columns,
  // -- schemas and queries ---
  accept_literal_times,
  name_no_other_registry,
  decode,
  skip_bad_records,
  give_time_zone,
  choose_other_time_zone,
  use_timestamptz,
  // -- stream applications ---
  accept_record,
  tolerate_bad_records,
  set_state_dir,
  change_state_dir,
  repartition_one_input,
  repartition_growing_input,
  undo_topology_change
};

// A phrase, which the caller may join with others.
std::string remedy_text(remedy_code code, remedy_wording wording);

} // namespace pessoa
