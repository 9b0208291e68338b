// The remedies that name the library's own settings and calls. A program whose users have flags instead, such as
// `pessoa streams run`, words them itself.
//
// client::error is public and has no field for such a code, so the wording is chosen where the error is made.
#pragma once

#include <cstdint>
#include <string>

namespace pessoa::streams {

enum class remedy_code : uint8_t {
  accept_record,
  tolerate_bad_records,
  set_state_dir,
  change_state_dir,
  repartition_one_input,
  repartition_growing_input,
  undo_topology_change
};

// A clause, which the library may join with others.
std::string remedy_text(remedy_code code);

// For the whole process, which has one kind of user. Call it before a topology runs.
using remedy_wording = std::string (*)(remedy_code);
void set_remedy_wording(remedy_wording wording);

} // namespace pessoa::streams
