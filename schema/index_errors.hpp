// The errors of lookups and due times that nodes and clients both give.
#pragma once

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/error_reasons.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"

namespace pessoa {

inline constexpr std::string_view copy_remedy =
    "copy the topic to a new one with 'pessoa topic copy', as docs/reference/index.md shows";

inline error index_is_missing(std::string_view topic, std::string_view setting) {
  const auto* retention =
      setting == index_keys_setting ? ", with -c retention.ms=-1 unless it is compacted" : "";
  return {ec::invalid_config,
          joined("topic ", pessoa::quoted(topic), " lacks the setting ", setting, ": run ",
                 cited(command_for("topic alter", topic, joined("-c ", setting, "=true").c_str())),
                 retention),
          error_reason::index_missing};
}

inline result<void> check_indexed_key(size_t bytes) {
  if (bytes <= indexed_key_bytes_max) return {};
  return error{ec::invalid_argument,
               joined("a key of ", bytes, " bytes cannot be looked up: use keys of at most ",
                      indexed_key_bytes_max, " bytes")};
}

} // namespace pessoa
