// Keeps a continuous query from reading the records of a schema that is newer than its plan.
//
// It stands between the query and its source of schemas. When a record has a schema that it has not seen, it compares the
// topics' descriptions with those of the plan. After a difference it refuses every new schema, which ends the worker.
#pragma once

#include "services/query/query.hpp"

#include <atomic>
#include <mutex>
#include <set>

namespace pessoa::query {

// Thread-safe.
class schema_watch final : public registry::schema_source {
public:
  // Requires: the query decodes values.
  schema_watch(client::cluster cluster, const planned_query& query)
      : cluster_(std::move(cluster)), plan_(query.plan), source_(query.decoding.source) {}

  client::result<registry::found_schema> find(const registry::schema_name& name) override;
  client::result<registry::identified_schema> latest(const std::string& subject) override {
    return source_->latest(subject);
  }

  [[nodiscard]] bool has_changed() const { return has_changed_; }

private:
  client::result<void> compare_descriptions();

  client::cluster cluster_;
  std::shared_ptr<const sql::plan> plan_;
  std::shared_ptr<registry::schema_source> source_;
  std::atomic<bool> has_changed_ = false;
  std::mutex mutex_;
  std::set<registry::schema_name> seen_;
};

} // namespace pessoa::query
