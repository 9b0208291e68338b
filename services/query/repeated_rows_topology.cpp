// The part of sql_topology that skips a row which a snapshot has sent again, if the groups have got the same from it before.
#include "schema/row_headers.hpp"
#include "services/query/topology.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>

namespace pessoa::query {

// A statement that reads the header has decided about such rows.
bool sql_topology::checks_repeats(size_t source) const {
  return earlier_rows_ != nullptr
         && std::ranges::none_of(plan_.sources[source].fields, [](const sql::field& each) {
              return each.from == sql::field::origin::header
                     && each.path.front().name == captured_row::again_header;
            });
}

reports::earlier_rows::use_finder sql_topology::use_finder_of(size_t source) {
  return [this, source](client::received record) -> client::result<reports::earlier_rows::use> {
    std::erase_if(record.headers, [](const client::header_ref& each) {
      return each.key == captured_row::again_header || each.key == captured_row::maybe_again_header;
    });
    schemas_.decoding.await(record, [] { return true; });
    // The record's timestamp is that of the snapshot.
    const bool ignores_time =
        plan_.window() != nullptr
        && std::ranges::contains(plan_.sources[source].fields, sql::field::origin::time, &sql::field::from);
    std::string inputs;
    try {
      map_record(source, record, [&](sql::values input) {
        if (ignores_time) input.pop_back();
        sql::append_values(inputs, input);
      });
    } catch (const sql::data_error&) {
      return reports::earlier_rows::use{};
    } catch (const sql::query_failure& failure) {
      return failure.why;
    }
    return reports::earlier_rows::use{true, std::hash<std::string>{}(inputs)};
  };
}

// The reader makes any other repeated row a bad record, unless the statement leaves it out.
bool sql_topology::is_counted_already(size_t source, const client::received& record) {
  if (captured_row::repeat_header_of(record) != captured_row::again_header || !checks_repeats(source))
    return false;
  const auto is_known = earlier_rows_->has_used(record, use_finder_of(source));
  if (!is_known) throw sql::query_failure{is_known.error()};
  return *is_known;
}

} // namespace pessoa::query
