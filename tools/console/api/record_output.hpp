// Records as the API returns them: the JSON of `consume -f json`, or rows of CSV.
#pragma once

#include "pessoa/record.hpp"
#include "tools/console/http/message.hpp"

namespace pessoa::console {

struct shown_record {
  const client::received& record;
  size_t stored_value_bytes = 0;
  std::string more_members; // each behind a comma
  int32_t partitions = 0;   // of its topic; 0: not told
};

// One line. With `preview_bytes`, the key, the value and the headers are each cut to that size, and the object gains
// "valueBytes" and "truncated".
void append_record_line(std::string& out, const shown_record& line, std::optional<size_t> preview_bytes);

// The same line without a preview, in pieces: escaped, a value can take six times its size. Requires: it has a value.
// False: the caller has gone.
bool write_record_line(const shown_record& line, const body_writer& write);

inline constexpr std::string_view csv_header = "\xef\xbb\xbfpartition,offset,timestamp,key,value,headers\r\n";
// For spreadsheets: a cell that would be a formula gets an apostrophe in front, and binary data becomes base64:....
void append_csv_row(std::string& out, const client::received& record);

} // namespace pessoa::console
