// The code that `pessoa group list` and `pessoa queue list` share.
#pragma once

#include "services/program/connection.hpp"
#include "services/reports/group_list.hpp"

#include <string>

namespace pessoa::cli {

struct list_form {
  const char* noun;
  bool only_queues;
  std::string (*as_text)(const reports::group_list&);
  program::json (*row_as_json)(const reports::group_row&);
  const char* when_empty;
};

// Prints what it has got, and warns of missing numbers. It fails if rows may be missing.
int show_group_list(program::console& term, const program::connection_options& connection,
                    const list_form& form, bool as_json);

// "?" if they are unknown.
std::string members_text(const reports::group_row& row);
std::string lag_text(const reports::group_row& row);

} // namespace pessoa::cli
