// Parses the values of a batch of records on several cores, while its caller takes them in their order.
#pragma once

#include "pessoa/record.hpp"
#include "services/sql/evaluator/json_paths.hpp"

#include <functional>
#include <span>

namespace pessoa::query {

// Without members, the caller must parse the record itself.
using parsed_visitor =
    std::function<void(const client::received&, std::optional<std::span<sql::found_member>>)>;

// `visit` runs on the caller's thread, which counts among `threads`, and may throw. Null paths: it parses nothing.
void parse_batch(std::span<const client::received> records, const sql::json_paths::node* paths,
                 size_t threads, const parsed_visitor& visit);

} // namespace pessoa::query
