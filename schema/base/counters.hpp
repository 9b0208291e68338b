// The figures that a part of the node counts. Each is declared once, with its series in /metrics; the page and
// docs/reference/metrics.md follow from that:
//
//   struct actor_counters : counter_list {
//     counter records_in{*this, "pessoa_records_in_total", "Records appended."};
//   };
//
// Names have base units (bytes, seconds). A figure whose name ends in _total only grows; the others go up and down.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace pessoa {

class counter;

class counter_list {
public:
  counter_list() = default;
  counter_list(const counter_list&) = delete;
  counter_list& operator=(const counter_list&) = delete;
  [[nodiscard]] const std::vector<const counter*>& all() const { return all_; } // in order of declaration

private:
  friend class counter;
  std::vector<const counter*> all_;
};

// Any thread may count.
class counter : public std::atomic<uint64_t> {
public:
  using labels = std::vector<std::pair<std::string, std::string>>;

  counter(counter_list& in, const char* name, const char* about, labels with = {})
      : std::atomic<uint64_t>{0}, name{name}, about{about}, with{std::move(with)} {
    in.all_.push_back(this);
  }

  const char* const name;
  const char* const about; // one sentence
  const labels with;
};

} // namespace pessoa
