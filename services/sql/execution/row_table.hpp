// A joined table in memory, for a plan without a tree: the latest row of each key, with only the columns in use, and indexed
// by its join's keys.
//
// A table's record is bad only while it is the latest of its key, so that results do not depend on compaction.
#pragma once

#include "client/core/split_keys.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/execution/row_reader.hpp"

#include <map>

namespace pessoa::sql {

using bad_record_handler =
    std::function<void(const std::string& topic, record_origin at, const std::string& reason)>;

class row_table {
public:
  // `of` and `memory` outlive it.
  row_table(const plan& of, size_t source, memory_budget& memory, bad_record_handler on_bad_record,
            part_decoder decode = {});
  row_table(const row_table&) = delete;
  row_table& operator=(const row_table&) = delete;

  // Throws query_failure, also for a key in two partitions.
  void apply(const client::received& record);
  // For a moment at which all partitions are read to their ends: reports the bad records, and forgets deleted keys.
  void settle();
  // Forgets the rows below the first offsets of their partitions. Requires: it is settled.
  void drop_before(const std::map<int32_t, int64_t>& starts);

  void visit_matches(const std::string& join_key, const std::function<void(const source_row&)>& visit) const;
  // Whether a row with that key fails the source's own conditions.
  [[nodiscard]] bool has_filtered_row(const std::string& join_key) const;

  std::vector<std::string> take_warnings(bool at_end) { return reader_.take_warnings(at_end); }
  [[nodiscard]] const row_reader& reader() const { return reader_; }

private:
  struct entry;
  using index = std::multimap<std::string, const entry*>;
  struct entry {
    enum class state : uint8_t { live, filtered, absent, bad };
    record_origin origin;
    client::key_places places = {};
    std::string bytes; // the encoded columns, or why the record is bad
    index::iterator indexed;
    size_t memory = 0;
    state is = state::absent;
    bool awaits_settling = false;
  };
  using entries = std::map<std::string, entry>;

  void fill(entry& into, const client::received& record);
  void index_filtered_row(entry& into);
  static void decode(const entry& from, source_row& out);

  const source_plan& source_;
  row_reader reader_;
  memory_budget::account& memory_;
  bad_record_handler on_bad_record_;
  entries entries_;
  index index_;
  std::deque<entries::iterator> unsettled_;
  std::map<int32_t, int64_t> starts_; // as of the last drop
  source_row scratch_;
  std::string buffer_;
};

} // namespace pessoa::sql
