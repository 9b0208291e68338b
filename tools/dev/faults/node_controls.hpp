// The content of a file that the guardian and the library preloaded into a node both map.
#pragma once

#include <atomic>
#include <cstdint>

namespace pessoa::dev {

// Has the file's path. A node would take a name that begins with PESSOA_ for a setting.
inline constexpr const char* node_controls_variable = "DEV_FAULTS_FILE";

// All zero is a healthy node.
struct node_controls {
  std::atomic<uint32_t> source_address; // IPv4, in network order, of its connections to 127.0.0.1

  std::atomic<uint32_t> disk_delay_ms;
  std::atomic<bool> disk_hangs;
  std::atomic<bool> disk_is_limited;
  std::atomic<int64_t> free_bytes; // while it is limited; writes take from it, deletions give back

  // Operations that met each fault.
  std::atomic<uint64_t> delayed, hung, limited;
};
static_assert(std::atomic<uint64_t>::is_always_lock_free, "two processes share these");

} // namespace pessoa::dev
