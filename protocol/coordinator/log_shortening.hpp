// Shortens a coordinator's log: appends the newest record of every key again, so that everything before can be deleted.
//
// The records come from the log's table, a page at a time, while the coordinator goes on writing. A key that the coordinator
// writes between the request for a page and its append is left out, because the page may have an older value.
//
// Pure. It does not know what the records mean.
#pragma once

#include "schema/ids.hpp"
#include "schema/records/table_view.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

struct table_page {
  std::vector<keyed_record> records;
  std::optional<std::string> next; // the first key of the next page; nullopt: this is the last
};
// Blocks as the table does.
result<table_page> read_page(table_view& table, const std::string& from, size_t records_max);

class log_shortening {
public:
  // Four old records for one that counts: then writing costs little beside what led here. Likewise for bytes.
  static bool is_due(int64_t log_records, uint64_t keys) {
    return log_records > 5 * static_cast<int64_t>(keys);
  }

  // `begin`: the committed end of the log.
  explicit log_shortening(offset begin) : begin_(begin) {}

  // The key from which the next page is to be read, if that is due. Requires: every appended record is committed, and the
  // table that is read has them all.
  std::optional<std::string> request_page();
  void on_page(table_page page);
  // The coordinator appends these records.
  void on_append(const std::vector<keyed_record>& records);
  // The records to append again, before any others. Empty while the page is being read.
  std::vector<keyed_record> take_records();

  // Once this is true and all appended records are committed, the log may be deleted below begin().
  [[nodiscard]] bool is_complete() const { return !next_ && !requested_; }
  [[nodiscard]] offset begin() const { return begin_; }

private:
  offset begin_;
  std::optional<std::string> next_ = std::string{};
  bool requested_ = false; // and not taken yet
  std::optional<table_page> page_;
  std::set<std::vector<uint8_t>> appended_; // keys, since the request
};

} // namespace pessoa::protocol
