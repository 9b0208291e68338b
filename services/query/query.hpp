// Plans a statement for a cluster's topics, and runs a query that ends. The command and the console share it.
#pragma once

#include "pessoa/client.hpp"
#include "services/query/record_supply.hpp"
#include "services/schemas/record_decoding.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/planner/type_record.hpp"

namespace pessoa::query {

struct planned_query {
  std::shared_ptr<const sql::plan> plan;
  std::vector<client::topic_info> topics; // of each source
  schemas::decoding_setup decoding = {};
};

struct query_setup {
  types::time_zone zone = {};
  bool is_continuous = false;
  remedy_wording wording = remedy_wording::command;
  schemas::decoding_setup decoding = {};        // if it decodes values, their schemas describe the topics
  std::optional<sql::earlier_run> earlier = {}; // of an INSERT
  // Waits after an outage of the registry, and returns whether to try again. Empty: an outage is an error.
  std::function<bool(const client::error&)> on_registry_outage = {};
  std::optional<uint64_t> rows_max = {}; // of a query that ends, as a further LIMIT
  // Of a continuous query: those that it has stored. The plan has these, and new ones for its other fields.
  std::optional<sql::field_samples> samples = {};
  bool is_view = false, copies_stored_keys = false; // see sql::plan_options
  bool has_changed = false;                 // since the samples were stored, so its fields are checked again
  bool checks_names = false;                // of a query without samples
  std::function<void()> on_valid_text = {}; // later errors are those of the records
};

// Errors also: unknown_topic; invalid_argument for a statement outside the subset.
client::result<planned_query> plan_query(const client::cluster& cluster, sql::statement parsed,
                                         const query_setup& setup);

struct query_hooks {
  // Takes a result (services/sql/execution/result_row.hpp). It may throw sql::query_failure.
  std::function<void(sql::values)> emit;
  std::function<void(const std::string&)> say, warn;
  // Called at least every few milliseconds of work or waiting, with the share of the input that is read. Its error ends
  // the query.
  std::function<client::result<void>(double share)> check;
  size_t threads = 1; // that may parse records, with the caller's. The others call no hook.
};

struct query_summary {
  uint64_t records = 0, bad_records = 0, tombstones = 0; // the last two were skipped
  std::string first_bad_record = {};                     // with its place and reason
};

// Errors: those of the supply, invalid_record (a bad record unless `skips_bad_records`, or a result that cannot be
// computed), overloaded (the memory), invalid_argument (a misspelt member).
client::result<query_summary> run_query(record_supply& supply, const planned_query& query,
                                        sql::memory_budget& memory, bool skips_bad_records,
                                        const query_hooks& hooks);
// The same over a cluster's topics, as they are at its start.
client::result<query_summary> run_query(const client::cluster& cluster, const planned_query& query,
                                        sql::memory_budget& memory, bool skips_bad_records,
                                        const query_hooks& hooks);

// How far a reader may fetch ahead beside that much memory for the query.
size_t fetch_bytes_beside(const sql::memory_budget& memory);

// The error for a bad record under the policy to stop.
sql::query_failure fail_record(const std::string& place, const std::string& reason,
                               remedy_wording wording = remedy_wording::command);

} // namespace pessoa::query
