// A topic may name a codec in compression.type, but only producers compress.
#pragma once

#include "schema/base/shell_word.hpp"
#include "schema/kafka_topic_config.hpp"
#include "services/program/console.hpp"

namespace pessoa::cli {

inline void warn_of_ignored_codec(program::console& term, const std::map<std::string, std::string>& config) {
  const auto found = config.find("compression.type");
  const std::string codec{found == config.end() ? "" : trim_setting(found->second)};
  if (codec.empty() || codec == "producer") return;
  term.warn("compression.type=" + codec
            + " is stored, but batches keep their producer's codec: set compression.type in the "
              "producers, or use 'pessoa produce -z "
            + shell_word(codec == "uncompressed" ? "none" : codec) + "'");
}

} // namespace pessoa::cli
