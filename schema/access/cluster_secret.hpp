// The secret of a cluster: lines of 32 random bytes, each with a prefix and a checksum. The first signs, and all are trusted.
#pragma once

#include "schema/base/result.hpp"

#include <vector>

namespace pessoa {

class cluster_secret {
public:
  static constexpr std::string_view prefix = "pessoa-secret-1:";

  // One line, without its line feed.
  static std::string generate();
  // Empty lines and those that begin with # do not count. Error: invalid_config, which never shows the text.
  static result<cluster_secret> parse(std::string_view text, const std::string& origin);

  [[nodiscard]] const std::vector<std::string>& keys() const { return keys_; } // at least one

private:
  std::vector<std::string> keys_;
};

} // namespace pessoa
