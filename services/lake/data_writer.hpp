// Writes rows into one Parquet file, and gathers the statistics by which readers skip it.
#pragma once

#include "services/lake/file_store.hpp"
#include "services/lake/leaf_tree.hpp"
#include "services/lake/manifest.hpp"
#include "services/lake/parquet_api.hpp"
#include "services/lake/spill_file.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace pessoa::lake {

// The two columns of a file of position deletes.
[[nodiscard]] const fields& position_columns();

class data_writer {
public:
  // `name` is the file's in the store.
  data_writer(fields columns, std::string name, partition_value partition);
  data_writer(const data_writer&) = delete;
  data_writer& operator=(const data_writer&) = delete;

  // Returns the row's position.
  int64_t add(const row& values);
  // Moves the buffered rows to the temporary file, as a row group.
  result<void> flush();
  // Stores the file. Requires: it has a row.
  result<file_ptr> finish(file_store& in);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] size_t buffered_bytes() const { return buffered_bytes_; }
  [[nodiscard]] bool has_flushed() const { return file_ != nullptr; }
  [[nodiscard]] size_t written_bytes() const { return spill_.size(); }

private:
  struct extremes {
    int64_t nulls = 0, nans = 0;
    cell lowest, highest;
  };

  void shred(const leaf_tree& at, const cell& value, int16_t repetition, int16_t definition);
  void add_levels(const leaf_tree& at, int16_t repetition, int16_t definition);
  [[nodiscard]] column_statistics statistics() const;
  result<void> call_library(const std::function<void()>& call);

  fields columns_;
  std::string name_;
  partition_value partition_;
  std::vector<leaf_tree> trees_;
  std::vector<leaf_values> leaves_;
  std::vector<extremes> extremes_; // by column
  int64_t rows_ = 0;
  size_t buffered_bytes_ = 0;
  spill_file spill_;
  result<void> spilled_;
  std::unique_ptr<parquet_writer> file_;
};

} // namespace pessoa::lake
