// Checksums by which the content that was read from a file is recognised again, in that file or in a copy.
#pragma once

#include "services/connect/connectors/file/file_content.hpp"

namespace pessoa::connect {

struct fingerprint {
  static constexpr int64_t sample_bytes_max = file_content::look_back_bytes;
  struct sample {
    int64_t bytes = 0;
    uint32_t checksum = 0;
  };

  int64_t start = 0, end = 0; // from the first byte that is not NUL, to after the last
  sample head, tail;          // at start, and before end
  sample whole;               // of all bytes but NULs, so that holes need not be read
  // Values of whole.checksum after 4, 8, 16, ... bytes. They cover at least half of any shorter copy.
  std::vector<uint32_t> checkpoints;

  [[nodiscard]] bool empty() const { return end == 0; }
  // `bytes` stand at offset `at`, and may overlap what is covered. Only NULs may lie between `end` and `at`.
  void extend(int64_t at, std::string_view bytes);
};

result<bool> has_sample(file_content& content, int64_t at, const fingerprint::sample& expected);
// A quick test of a file that is not compressed.
result<bool> has_head_and_tail(file_content& content, const fingerprint& known);

// Of the content before `end`.
result<fingerprint> take_fingerprint(file_content& content, int64_t end);

struct comparison {
  enum class outcome : uint8_t {
    different,
    shorter,
    contains
  }; // shorter: as far as checkpoints tell, a prefix
  outcome is = outcome::different;
  fingerprint seen = {};
};
result<comparison> compare(file_content& content, const fingerprint& known);

// Byte by byte, up to about `bytes_max` outside holes.
result<bool> is_prefix(file_content& part, file_content& whole, int64_t bytes_max);

inline constexpr int64_t all_bytes = int64_t{1} << 62;

} // namespace pessoa::connect
