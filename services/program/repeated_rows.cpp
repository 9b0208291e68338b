#include "services/program/repeated_rows.hpp"

#include "schema/base/joined.hpp"
#include "schema/row_headers.hpp"

namespace pessoa::program {

result<repeat_policy> parse_repeat_policy(const std::string& text) {
  if (text == "stop") return repeat_policy::stop;
  if (text == "skip") return repeat_policy::skip;
  if (text == "keep") return repeat_policy::keep;
  return error{ec::invalid_argument, "choose stop, skip or keep"};
}

client::result<bool> passes_repeat_policy(const client::received& record, repeat_policy policy,
                                          std::string_view setting) {
  const auto header = captured_row::repeat_header_of(record);
  if (header.empty() || policy == repeat_policy::keep) return true;
  const bool is_certain = header == captured_row::again_header;
  if (is_certain && policy == repeat_policy::skip) return false;
  client::error why{ec::invalid_config, joined("topic ", record.topic, ", partition ", record.partition,
                                               ", offset ", record.offset, ": a new snapshot ",
                                               is_certain ? "has" : "may have", " sent this row again")};
  why.hint = joined(
      "set ", setting, " to keep, to process such rows as new records",
      is_certain ? "; or to skip, if their earlier records were processed before compaction could remove them"
                 : "");
  return why;
}

} // namespace pessoa::program
