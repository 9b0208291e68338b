#include "services/query/schema_watch.hpp"

#include "services/schemas/topic_columns.hpp"

namespace pessoa::query {

client::result<registry::found_schema> schema_watch::find(const registry::schema_name& name) {
  PESSOA_TRY(auto found, source_->find(name));
  if (const std::lock_guard held{mutex_}; seen_.contains(name)) return found;
  PESSOA_CHECK(compare_descriptions());
  const std::lock_guard held{mutex_};
  seen_.insert(name);
  return found;
}

// The record waits during an outage. The readers of a topic report its other errors.
client::result<void> schema_watch::compare_descriptions() {
  for (const auto& each : plan_->sources) {
    const auto now = schemas::find_topic_columns(cluster_, each.topic, source_.get());
    if (!now && registry::is_outage(now.error())) return now.error();
    if (!now) continue;
    if (*now ? !each.description || *each.description != (*now)->description : each.description != nullptr)
      has_changed_ = true;
  }
  if (has_changed_) return {ec::invalid_config, "the description of a source has changed"};
  return {};
}

} // namespace pessoa::query
