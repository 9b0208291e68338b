#include "node/settings/node_size.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

constexpr uint64_t mebibyte = 1ULL << 20U;

// Requests are in flight only while CPUs work on them, so memory alone does not raise it.
uint64_t memory_budget_for(uint32_t cpus, uint64_t memory_bytes) {
  constexpr uint64_t usual = 256 * mebibyte;
  if (memory_bytes == 0) return usual;
  if (memory_bytes / 4 < usual) return std::max(memory_bytes / 4, 64 * mebibyte);
  return std::clamp(std::min(memory_bytes / 32, 128 * mebibyte * cpus), usual, 4096 * mebibyte);
}

} // namespace

node_size size_of(const node_settings& settings, const machine_size& machine) {
  const auto cpus = settings.cpus != 0 ? settings.cpus : machine.cpus;
  node_size out;
  out.workers = settings.workers != 0 ? settings.workers : cpus;
  out.network_loops = settings.network_threads != 0 ? settings.network_threads : std::max(1U, cpus / 2);
  out.read_threads = settings.io_threads.value_or(std::clamp(cpus / 2, 4U, 32U));
  out.commit_threads = std::clamp(cpus, 8U, 32U);
  // On two CPUs a change of threads costs more latency than it saves.
  out.data_loops = cpus > 2 ? std::clamp(cpus / 2, 2U, 16U) : 0;
  out.memory_budget_bytes =
      settings.memory_budget_bytes.value_or(memory_budget_for(cpus, machine.memory_bytes));
  return out;
}

} // namespace pessoa::node
