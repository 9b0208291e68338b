// The file in which a view's cache is saved, so that the next worker need not read all input. docs/internals/formats/streams.md
//
// It is never needed: one that is missing, damaged or of another plan only costs time. Functions throw sql::query_failure.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "services/sql/operators/state_table.hpp"

#include <cstdint>
#include <string>

namespace pessoa::view {

struct cache_file {
  persistence::storage_env* env = nullptr; // null: nothing is saved
  std::string path = {};
  std::string identity = {};      // all that decides the state's bytes, beside the statement's topics
  uint64_t records_min = 100'000; // fewer are read again in no time

  // Replaces the file as a whole. The error is for a warning.
  [[nodiscard]] pessoa::result<void> write(const std::function<void(const sql::state_writer&)>& fill) const;
  // False if there is none. Throws sql::data_error at damage, perhaps after some calls.
  bool read(const std::function<void(const sql::state_reader&)>& take) const;
  void remove() const;
};

} // namespace pessoa::view
