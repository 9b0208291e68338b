// Connects the decoding of records with SQL's rows.
#pragma once

#include "services/schemas/record_decoding.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/execution/row_reader.hpp"

namespace pessoa::query {

// `by` outlives the result. The caller awaits each record just before SQL reads it.
inline sql::part_decoder make_part_decoder(schemas::record_decoding& by) {
  if (!by.parts().any()) return {};
  return [&by](bool is_key, std::string_view bytes) {
    const auto& part = by.last_part(is_key);
    PESSOA_ASSERT(part.bytes.data() == bytes.data());
    const auto text = by.to_text(part);
    if (text) return *text;
    if (registry::is_bad_record(text.error())) throw sql::data_error{text.error().message};
    throw sql::query_failure{text.error()};
  };
}

} // namespace pessoa::query
