#include "services/streams/core/remedies.hpp"

#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"
#include "schema/remedies.hpp"

#include <utility>

namespace pessoa::streams {

client::error with_remedy_for(remedy_wording wording, client::error why, const std::string& application) {
  const auto text = [wording](remedy_code code) { return remedy_text(code, wording); };
  const auto or_tolerate = ", or " + text(remedy_code::tolerate_bad_records);
  const auto start_over = "start over with: " + command_for("streams reset", application, "--yes");
  const std::pair<error_reason, std::string> hints[] = {
      {error_reason::record_not_decodable, text(remedy_code::accept_record) + or_tolerate},
      {error_reason::record_time_out_of_range,
       "give times in milliseconds since 1970 and check the clocks" + or_tolerate},
      {error_reason::state_key_too_large, "filter such records out or shorten their keys" + or_tolerate},
      {error_reason::foreign_repartition_record,
       "let only the application write to this topic" + or_tolerate},
      {error_reason::no_state_directory, text(remedy_code::set_state_dir)},
      {error_reason::local_state_failed, "free space there or " + text(remedy_code::change_state_dir)
                                             + ", and start the worker again; the cluster has all state"},
      {error_reason::input_partitions_differ, text(remedy_code::repartition_one_input)},
      {error_reason::input_gained_partitions,
       start_over + "; " + text(remedy_code::repartition_growing_input)},
      {error_reason::topology_changed, text(remedy_code::undo_topology_change) + "; or " + start_over}};
  for (const auto& [reason, hint] : hints)
    if (reason == why.reason) why.hint = hint;
  return why;
}

client::error application_error(ec code, std::string message, error_reason reason,
                                const std::string& application) {
  return with_remedy_for(remedy_wording::library, {code, std::move(message), reason}, application);
}

} // namespace pessoa::streams
