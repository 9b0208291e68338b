// Keeps a view in memory up to date with a cluster's topics. It writes nothing, and stores nothing.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/operators/view.hpp"

namespace pessoa::query {

struct view_hooks {
  sql::view::publisher publish;
  std::function<void(const std::string&)> say, warn;
  // Called at least every few milliseconds of work or waiting. Its error ends the view.
  std::function<client::result<void>()> check;
  // After each step. It can wait for the next.
  std::function<client::result<void>()> end_step;
};

// Each step reads all topics up to their high watermarks. It returns only with an error: that of a hook, overloaded (the
// memory), or one of reading that no wait can cure.
client::error follow_view(const client::cluster& cluster, const planned_query& query,
                          sql::memory_budget& memory, bool skips_bad_records, const view_hooks& hooks);

} // namespace pessoa::query
