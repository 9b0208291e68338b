#include "streams/core/remedies.hpp"

#include <atomic>

namespace pessoa::streams {

namespace {

std::string library_wording(remedy_code code) {
  switch (code) {
  case remedy_code::accept_record:
    return "make the application accept it";
  case remedy_code::tolerate_bad_records:
    return "set on.bad.record to skip or dead-letter";
  case remedy_code::set_state_dir:
    return "set state.dir";
  case remedy_code::change_state_dir:
    return "choose another state.dir";
  case remedy_code::repartition_one_input:
    return "put key_by() with a new name behind one of them";
  case remedy_code::repartition_growing_input:
    return "with key_by() right behind read(), an input may grow";
  case remedy_code::undo_topology_change:
    return "undo the change; or give a changed operator a new name and forget() the old one";
  }
  return {};
}

std::atomic<remedy_wording>& chosen_wording() {
  static std::atomic<remedy_wording> wording{library_wording};
  return wording;
}

} // namespace

std::string remedy_text(remedy_code code) { return chosen_wording().load()(code); }

void set_remedy_wording(remedy_wording wording) { chosen_wording() = wording; }

} // namespace pessoa::streams
