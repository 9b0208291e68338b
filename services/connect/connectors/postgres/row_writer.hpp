// Stores records in a target table, and tells which of them it has refused.
#pragma once

#include "services/connect/connectors/postgres/column_history.hpp"
#include "services/connect/connectors/postgres/row_statements.hpp"

namespace pessoa::connect {

struct refusal {
  enum class cause : uint8_t {
    record,
    other_rows,        // a unique index, an exclusion constraint or a foreign key
    missing_value,     // in a column that is NOT NULL
    missing_partition, // of the table
  };
  rejections records; // empty: all are stored
  cause is = cause::record;
  std::string column = {}; // of a missing value, if the server names it
};

// All that the sink knows of one topic and its table.
struct sink_target : record_knowledge {
  target_table table;
  column_history columns;
  // The table was empty at the first record, and COPY has met none of its keys since. None: there was no record yet.
  std::optional<bool> is_loading;
};

// The statements that end a batch; by default it is a transaction.
struct batch_ending {
  const char* keep = "COMMIT";
  const char* undo = "ROLLBACK";
  const char* undo_and_stay = "ROLLBACK AND CHAIN"; // `undo` follows
  bool checks_constraints = true;                   // `keep` checks the deferred ones
};

// Whether the server's last error is known to be a row's fault.
[[nodiscard]] bool lies_in_rows(const pg_connection& server);

class row_writer {
public:
  // All but `ending` outlive it.
  row_writer(pg_connection& server, const std::string& connector, sink_target& to, const row_rules& rules,
             batch_ending ending = {})
      : server_(server), connector_(connector), to_(to), table_(to.table), rules_(rules), ending_(ending),
        parser_(to.table, to, rules) {}

  // Within a batch, which it keeps, or undoes for a refusal. An error is the destination's fault.
  result<refusal> store(const std::vector<client::received>& records, const std::set<size_t>& left_out);

  // Within a batch, which it undoes. The refused records that a copy can do without: those in `superseded`, and
  // tombstones whose key no row can have. The search ends at the first other refusal.
  result<std::set<size_t>> find_dispensable(const std::vector<client::received>& records,
                                            const std::set<size_t>& superseded);

private:
  [[nodiscard]] bool takes_copy() const;
  result<bool> try_copy(const row_statements& sql, const std::string& data);
  result<pg_rows> upsert_staged(const row_statements& sql, const std::vector<size_t>& replaced,
                                const std::string& data);
  result<rejections> execute(const row_group& next);
  result<rejections> find_rounded(const row_statements& done);
  result<rejections> find_unwritten(const row_statements& done);
  result<rejections> find_undeleted(const row_statements& done);
  result<std::string> conversion_failure(const row_group& of);
  result<refusal> judge(const error& failure, const row_group* of, const char* undo);

  result<bool> try_records(const std::vector<client::received>& records, std::span<const size_t> chosen);
  result<bool> has_impossible_key(const std::vector<client::received>& records, size_t index);
  result<bool> sift(const std::vector<client::received>& records, std::span<const size_t> chosen,
                    const std::set<size_t>& superseded, std::set<size_t>& dispensable);

  pg_connection& server_;
  const std::string& connector_;
  sink_target& to_;
  const target_table& table_;
  const row_rules& rules_;
  batch_ending ending_;
  row_parser parser_;
};

} // namespace pessoa::connect
