// Where a query that ends gets its records. cluster_supply.hpp takes them from a cluster's topics.
#pragma once

#include "client/scan.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <span>
#include <vector>

namespace pessoa::query {

using record_visitor = std::function<void(const client::received&)>;
using batch_visitor = std::function<void(std::span<const client::received>)>;

// Passes on the committed records of one source, those of each partition in their order.
class source_reader {
public:
  virtual ~source_reader() = default;

  [[nodiscard]] virtual bool is_done() const = 0;
  // Passes on the records that come within a short time, which may be none. `visit` may throw, and may use other readers.
  virtual client::result<void> read_batches(const batch_visitor& visit) = 0;
  client::result<void> read(const record_visitor& visit) {
    return read_batches([&visit](auto records) { std::ranges::for_each(records, std::cref(visit)); });
  }
  [[nodiscard]] virtual client::scan_progress progress() const = 0;
  // False: it leaves out the records whose key is not the source's `only_key`.
  [[nodiscard]] virtual bool has_all_keys() const { return true; }
};

// Sources are numbered as in the plan. They can be read in any order, also side by side.
class record_supply {
public:
  using wait_check = std::function<client::result<void>()>;

  virtual ~record_supply() = default;

  // Notes where each source ends, and returns how many offsets each has. Sources with the same topic get the same ends.
  // It calls `check` while it waits, and ends with its error. Call it once, before the other functions.
  virtual client::result<std::vector<int64_t>> note_ends(const wait_check& check) = 0;
  // The reader whose records give the result. Call it at most once for each source.
  virtual client::result<std::unique_ptr<source_reader>> open(size_t source) = 0;
  // A further reader from the source's start, with all keys. Of a table it may also pass on newer records.
  virtual client::result<std::unique_ptr<source_reader>> open_ahead(size_t source) = 0;
};

} // namespace pessoa::query
