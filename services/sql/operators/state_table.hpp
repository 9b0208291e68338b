// The state of a view's operators, as bytes. A table is a hash table in memory, until the memory runs short and it moves to disk.
//
// Functions throw query_failure: at the limit of the memory if there is no disk, and else if the disk fails.
#pragma once

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/operators/key_filter.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::sql {

// Entries on disk, in the order of their keys.
class spill_store {
public:
  // False ends the scan. It may change entries, which the scan does not show.
  using visitor = std::function<bool(std::string_view key, std::string_view value)>;

  virtual ~spill_store() = default;
  virtual bool get(std::string_view key, std::string& value) = 0;
  virtual void put(std::string_view key, std::string_view value) = 0;
  virtual void erase(std::string_view key) = 0;
  virtual void scan(std::string_view from, const visitor& visit) = 0;
  // Afterwards its files have only the present entries, and of those only the ones that `keeps` accepts.
  virtual void rewrite(const visitor& keeps) = 0;
};

// The state travels as a sequence of byte strings. A string of the latter is valid until its next call.
using state_writer = std::function<void(std::string_view)>;
using state_reader = std::function<std::string_view()>;

class state_table;

// Decides which tables are in memory.
class state_store {
public:
  // `disk` may be null; otherwise the tables in memory take about `bytes_max`. It outlives this, and this its tables.
  state_store(spill_store* disk, size_t bytes_max)
      : disk_(disk), bytes_max_(bytes_max), on_disk_(bytes_max / 8) {}
  state_store(const state_store&) = delete;
  state_store& operator=(const state_store&) = delete;

  // Those that exist now, in the order of their creation. Requires: none was cleared yet.
  [[nodiscard]] std::vector<state_table*> tables() const;
  // Removes all that was erased or cleared from the disk. Requires: no table is being scanned.
  void purge();
  // Whether cleared tables have left much on disk.
  [[nodiscard]] bool is_purge_due() const;

private:
  friend class state_table;
  void make_room();
  void note_on_disk(std::string_view key, std::string_view item);

  spill_store* disk_;
  size_t bytes_max_, bytes_ = 0;
  key_filter on_disk_; // the keys of entries and of their groups, so that a new one costs no search there
  size_t kept_bytes_ = 0, dead_bytes_ = 0; // by the last purge; of the tables that were cleared since
  int64_t next_id_ = 0;
  std::map<int64_t, state_table*> tables_; // by id
};

// Values by a group and an item. The items of one group have the order of their bytes.
class state_table {
public:
  // False ends the scan. It may change other tables, and in this one the value that it was given, which ends its views.
  using item_visitor = std::function<bool(std::string_view item, std::string_view value)>;
  using entry_visitor =
      std::function<void(std::string_view group, std::string_view item, std::string_view value)>;

  // `memory` counts its bytes if the store has no disk. Both outlive it.
  state_table(state_store& store, memory_budget::account& memory);
  state_table(const state_table&) = delete;
  state_table& operator=(const state_table&) = delete;
  ~state_table();

  // The view is valid until any table is used again.
  std::optional<std::string_view> find(std::string_view group, std::string_view item = {});
  void put(std::string_view group, std::string_view item, std::string_view value);
  void erase(std::string_view group, std::string_view item = {});
  // Adds to the weight at the front of the value, and returns the sum, which must not be negative. `rest` follows it. The
  // entry goes with the weight 0.
  int64_t add_weight(std::string_view group, std::string_view item, int64_t weight,
                     std::string_view rest = {});

  // The items from `from` on.
  void scan(std::string_view group, std::string_view from, const item_visitor& visit);
  // Groups come in any order. `visit` may change other tables.
  void for_each(const entry_visitor& visit);
  void clear();

  void save(const state_writer& write);
  // Requires: it is empty. Throws data_error too.
  void load(const state_reader& read);

private:
  friend class state_store;
  struct hash_table;
  class pin;

  void resize(size_t from, size_t to);
  void spill();
  void leave_store();
  std::string_view disk_key(std::string_view group, std::string_view item);

  state_store& store_;
  memory_budget::account& memory_;
  int64_t id_;
  std::unique_ptr<hash_table> groups_; // null: it is on disk
  size_t bytes_ = 0, disk_bytes_ = 0;
  int scans_ = 0; // under way; meanwhile it stays where it is
  std::string key_, value_, weighted_;
};

} // namespace pessoa::sql
