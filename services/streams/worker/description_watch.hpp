// Keeps a SQL query from committing results under an outdated description of its sources, and publishes that of its output.
//
// A writer publishes a description before the records that have it. So if the descriptions are unchanged after a task has
// read its records, those are not of a later one. Otherwise the worker ends without an error and without that commit, and
// its program plans the query again. core/column_tags.hpp has the input; other applications have no such tags.
#pragma once

#include "pessoa/streams/settings.hpp"
#include "services/streams/core/plan.hpp"
#include "services/streams/worker/client_parts.hpp"

namespace pessoa::streams {

class description_watch {
public:
  // Both outlive it.
  description_watch(cluster_access& cluster, const plan& of);

  [[nodiscard]] bool has_sources() const { return !sources_.empty(); }
  [[nodiscard]] bool has_changed() const { return has_changed_; }

  // Whether all descriptions are unchanged, by requests that are sent after this call. Concurrent callers share them.
  routine<bool> confirm();
  // Polls once a second, and ends when one has changed.
  routine<void> await_change();
  // Does nothing after a change. It waits out an outage, and only logs a refusal. Requires: the outputs exist.
  routine<void> publish_outputs(const settings& options);

private:
  routine<void> compare_versions();
  routine<void> offer_outputs(const settings& options);

  cluster_access& cluster_;
  const plan& plan_;
  std::map<std::string, std::string> sources_; // their versions, by name
  std::optional<routine<void>> round_;
  uint64_t rounds_begun_ = 0, rounds_ended_ = 0;
  result<void> last_outcome_;
  bool has_changed_ = false;
};

} // namespace pessoa::streams
