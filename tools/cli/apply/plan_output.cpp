#include "tools/cli/apply/plan_output.hpp"

#include "schema/base/joined.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

const char* word_for(verb action) {
  return action == verb::create ? "create" : action == verb::alter ? "alter" : "delete";
}

} // namespace

std::string change_as_text(const change& next) {
  auto out = joined(word_for(next.action), ' ', next.what.text());
  if (!next.details.empty()) out += ": " + program::join(next.details, ", ");
  if (!next.risks.empty()) out += " (destructive: " + program::join(next.risks, "; ") + ')';
  return out;
}

program::json plan_as_json(const plan& planned, size_t done, bool is_dry_run) {
  auto changes = program::json::array();
  for (const auto& next : planned.changes) {
    const bool is_done = changes.size() < done;
    changes.push_back({{"action", word_for(next.action)},
                       {"kind", next.what.kind},
                       {"name", next.what.name},
                       {"details", next.details},
                       {"destructive", !next.risks.empty()},
                       {"risks", next.risks},
                       {"done", is_done}});
  }
  auto leftovers = program::json::array();
  for (const auto& [kind, name] : planned.leftovers)
    leftovers.push_back({{"kind", kind}, {"name", name}});
  return {{"changes", std::move(changes)},
          {"leftovers", std::move(leftovers)},
          {"notes", planned.notes},
          {"dryRun", is_dry_run}};
}

} // namespace pessoa::cli::apply
