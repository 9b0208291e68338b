// Stores records in a target table, and tells which of them it has refused. Names come from the catalogue; values are parameters.
#pragma once

#include "services/connect/connectors/postgres/row_layout.hpp"
#include "services/connect/connectors/postgres/table_description.hpp"
#include "services/connect/connectors/postgres/target_table.hpp"
#include "services/connect/connectors/schema_conversion.hpp"

#include <span>

namespace pessoa::connect {

struct refusal {
  enum class cause : uint8_t {
    record,
    rounding,
    other_rows,        // a unique index, an exclusion constraint or a foreign key
    missing_value,     // in a column that is NOT NULL
    missing_partition, // of the table
    other_key,         // the row with its primary key belongs to another key of the topic
  };
  rejections records; // empty: all are stored
  cause is = cause::record;
  std::string column =
      {}; // of a missing value, if the server names it; of another key, those beyond the primary key
};

// Facts about the records of one topic, gathered over all its batches.
struct topic_findings {
  bool is_compacted = false;
  bool is_reshaped_by_select = false; // then a reshaped key blocks the sink
  std::set<std::string> seen_fields;
  std::string reshaped_key; // a column of the primary key in which a record's key and value differ
  std::string further_key;  // columns beyond the primary key in which a key differed from the stored row
  std::string kept_column;  // one that a record lacked, and in which its row had a value
};

enum class rounding_check : uint8_t {
  none,
  rows,               // a row is refused if a value would be rounded
  rows_and_deletions, // and a tombstone whose key would be rounded deletes nothing
};

// The known shape of a topic's records. At most one of the two has a value.
struct record_knowledge {
  std::optional<table_description> source; // with local types
  std::optional<row_layout> layout;
  // With a layout: a record replaces its whole row, and its bytes may be in base64.
  bool is_strict = false;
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
  row_writer(pg_connection& server, const target_table& table, const record_knowledge& known,
             rounding_check checks, record_parts decoded, topic_findings& findings, batch_ending ending = {});

  // Within a batch, which it keeps, or undoes for a refusal. An error is the destination's fault.
  result<refusal> store(const std::vector<client::received>& records, const std::set<size_t>& left_out);

  // Writes nothing. Error: blocked, as store() would be for the record's key.
  result<void> check_key(const client::received& record);

  // Within a batch, which it undoes. The refused records that a copy can do without: those in `superseded`, and
  // tombstones whose key no row can have. The search ends at the first other refusal.
  result<std::set<size_t>> find_dispensable(const std::vector<client::received>& records,
                                            const std::set<size_t>& superseded);

private:
  struct parsed_row {
    bool deletes = false;
    std::vector<size_t> fields; // columns, in order
    std::string key;
    std::string object;
    std::vector<size_t> json_nulls = {};  // columns whose null is JSON's
    std::vector<size_t> further_key = {}; // fields that the record's key has, and the primary key lacks
    std::vector<size_t> null_key = {};    // columns of the table's key that are NULL
  };
  struct statement {
    bool deletes = false;
    std::vector<size_t> fields;
    std::vector<size_t> further_key, null_key;
    std::vector<size_t> records = {};
    std::string rows = "[";                                     // its parameter: a JSON array
    std::map<size_t, std::vector<std::string>> json_nulls = {}; // by column, the places of such rows
  };

  result<parsed_row> parse(const client::received& record);
  [[nodiscard]] result<std::string> row_object(const client::received& record) const;
  [[nodiscard]] std::string note_on_former_key(const client::received& record) const;
  result<void> identify(parsed_row& row, const std::vector<std::string_view>& values) const;
  [[nodiscard]] result<std::string> key_object(const client::received& tombstone) const;
  [[nodiscard]] result<std::string> with_hex_bytes(std::string object) const;
  [[nodiscard]] std::string with_spelling_of_key(std::string object, const client::received& record) const;
  std::vector<size_t> inspect_key(const client::received& record,
                                  const std::vector<std::string_view>& values);
  result<void> refuse_reshaped_key();
  std::vector<statement> statements_for(const std::vector<client::received>& records,
                                        std::span<const size_t> chosen, rejections& refused);

  [[nodiscard]] bool may_round(size_t field) const;
  [[nodiscard]] bool minds_spelling(size_t field) const;
  [[nodiscard]] std::string given_rows(const statement& of) const;
  [[nodiscard]] std::string given_values(const statement& of) const;
  [[nodiscard]] std::string is_exact(size_t field) const;
  [[nodiscard]] std::string same_key(const statement& of) const;
  [[nodiscard]] std::string upsert(const statement& of) const;
  [[nodiscard]] std::string deletion(const statement& of) const;

  result<rejections> execute(const statement& next);
  result<rejections> find_other_key(const statement& next);
  result<void> note_kept_column(const statement& next);
  result<rejections> find_rounded(const statement& done);
  result<rejections> find_unwritten(const statement& done);
  result<rejections> find_undeleted(const statement& done);
  result<std::string> conversion_failure(const statement& of);
  result<refusal> judge(const error& failure, const statement* of, const char* undo);

  result<bool> try_records(const std::vector<client::received>& records, std::span<const size_t> chosen);
  result<bool> has_impossible_key(const std::vector<client::received>& records, size_t index);
  result<bool> sift(const std::vector<client::received>& records, std::span<const size_t> chosen,
                    const std::set<size_t>& superseded, std::set<size_t>& dispensable);

  pg_connection& server_;
  const target_table& table_;
  const std::optional<table_description>& source_;
  const std::optional<row_layout>& layout_;
  bool is_strict_;
  bool completes_rows_ = false;                // from their keys, or with defaults
  std::vector<bool> is_described_, was_given_; // by column
  rounding_check checks_;
  record_parts decoded_;
  topic_findings& findings_;
  batch_ending ending_;
  refusal::cause cause_ = refusal::cause::record; // of rows that were passed over
  std::string cause_columns_;
};

} // namespace pessoa::connect
