// From a record of a sink's topic to the one that the sink gets. On the connector's thread.
#pragma once

#include "schema/base/result.hpp"
#include "schema/id_headers.hpp"
#include "services/connect/runtime/definition.hpp"

#include <optional>
#include <string>

namespace pessoa::connect {

// None: it is filtered out. Expressions see the decoded record. The error invalid_record means a bad record.
inline result<std::optional<key_and_value>> transform_input(const definition& of,
                                                            const client::received& record) {
  if (!of.conversion && of.transform) return of.transform(record);
  if (!of.conversion)
    return std::optional{
        key_and_value{std::optional<std::string>{record.key}, std::optional<std::string>{record.value}}};
  PESSOA_TRY(auto decoded, of.conversion->decode(record));
  if (!of.transform) return std::optional{std::move(decoded)};
  auto readable = record;
  readable.key = decoded.key;
  readable.value = decoded.value;
  PESSOA_TRY(auto output, of.transform(readable));
  if (output) output->written_as = decoded.written_as;
  return output;
}

// For a record that transform_input() has found bad. A copy that goes on without it must not keep the row's earlier version.
inline std::optional<key_and_value> deletion_of_bad_input(const definition& of, client::received record) {
  if (!of.selection) return std::nullopt;
  if (!of.conversion) return of.selection->deletion_of_bad(record);
  auto key_alone = record;
  key_alone.value.reset();
  const auto decoded = of.conversion->decode(key_alone);
  if (!decoded) return std::nullopt;
  record.key = decoded->key;
  return of.selection->deletion_of_bad(record);
}

// The record then refers to `output`.
inline void replace_payload(client::received& record, const key_and_value& output) {
  if (output.key != record.key) drop_id_header(record.headers, true);
  if (output.value != record.value) drop_id_header(record.headers, false);
  record.key = output.key;
  record.value = output.value;
}

} // namespace pessoa::connect
