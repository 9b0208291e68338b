// Finds one table's metadata, and replaces it atomically.
#pragma once

#include "services/lake/file_store.hpp"
#include "services/lake/table_metadata.hpp"

#include <fmt/format.h>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace pessoa::lake {

// Time and randomness come from outside, so that a test can replay the commits of rivals.
struct surroundings {
  std::function<int64_t()> now_ms;
  std::function<uint64_t()> random;

  [[nodiscard]] std::string new_uuid() const {
    return fmt::format("{:08x}-{:04x}-4{:03x}-a{:03x}-{:012x}", random() >> 32U, random() >> 48U,
                       random() >> 52U, random() >> 52U, random() >> 16U);
  }
};

// All calls block.
class catalog {
public:
  virtual ~catalog() = default;
  // "files" or "catalog". A table that is committed to in both ways would fork.
  [[nodiscard]] virtual const char* commit_method() const = 0;
  // None: there is no such table.
  virtual result<std::optional<table_metadata>> load() = 0;
  // A table that exists by then is no error. The catalog may give the fields other ids.
  virtual result<void> create(fields columns, const json& properties) = 0;
  // Applies the updates, in the form of the REST protocol, if `base` is still the table's state.
  // With none or an error they may have been applied all the same, and only the table can tell.
  virtual result<std::optional<table_metadata>> commit(const table_metadata& base, const json& updates) = 0;
  // After each commit, and in each interval: lets readers find the newest version.
  virtual result<void> announce(const table_metadata& /*newest*/) { return {}; }
  // Deletes old versions that it would keep otherwise. False: there were none.
  virtual result<bool> make_room(const table_metadata& /*newest*/) { return false; }
};

// Commits by creating the file vN.metadata.json. Only the newest few of these files stay.
std::unique_ptr<catalog> make_file_catalog(std::shared_ptr<file_store> store, surroundings world);

} // namespace pessoa::lake
