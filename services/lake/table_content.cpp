#include "services/lake/table_content.hpp"

#include "schema/base/result.hpp"
#include "services/lake/data_reader.hpp"
#include "services/lake/data_writer.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::lake {

namespace {

constexpr size_t delete_group_bytes = 8 << 20;

} // namespace

void content_file::kill(int64_t position) {
  if (is_dead(position)) return;
  dead.resize(static_cast<size_t>(file->rows));
  dead[static_cast<size_t>(position)] = true;
  ++dead_count;
  has_new_dead = true;
}

bool table_content::has_changed_committed_files() const {
  return !removed_.empty() || std::ranges::any_of(files_, [](const auto& entry) {
    return entry.second.has_new_dead && !entry.second.is_staged;
  });
}

result<void> table_content::follow_table() {
  if (has_changed_committed_files()) return {};
  const auto live = table_.live_files();
  std::erase_if(
      files_, [&live](const auto& entry) { return !entry.second.is_staged && !live.contains(entry.first); });
  // A row of a delete file that is gone may be alive again, and then the index lacks it.
  if (std::ranges::any_of(deletes_, [&live](const auto& entry) { return !live.contains(entry.first); })) {
    deletes_.clear();
    std::erase_if(files_,
                  [](const auto& entry) { return !entry.second.is_staged && entry.second.dead_count > 0; });
  }
  for (const auto& [path, file] : live)
    if (!file->is_deletes) files_.try_emplace(path, content_file{file});
  for (const auto& [path, file] : live)
    if (file->is_deletes && !deletes_.contains(path)) PESSOA_CHECK(read_deletes(*file));
  return {};
}

result<void> table_content::read_deletes(const data_file& file) {
  auto& targets = deletes_[file.path].targets;
  auto target = files_.end();
  return read_rows(table_, file, position_columns(), [&](int64_t, row& values) {
    const auto& path = values.front().text;
    const auto position = static_cast<int64_t>(values.back().integer);
    if (target == files_.end() || target->first != path) {
      target = files_.find(path);
      if (target != files_.end()) targets.insert(path);
    }
    if (target != files_.end() && position >= 0 && position < target->second.file->rows) {
      target->second.kill(position);
      target->second.has_new_dead = false;
    }
    return result<void>{};
  });
}

int64_t table_content::bytes() const {
  int64_t sum = 0;
  for (const auto& [path, each] : files_)
    sum += each.file->bytes;
  return sum;
}

void table_content::add(const file_ptr& file) { files_.emplace(file->path, content_file{file, true}); }

result<void> table_content::remove(const std::string& path) {
  const auto gone = files_.extract(path);
  if (gone.mapped().is_staged) return table_.store().remove(table_.name_of(gone.key()).value());
  removed_.insert(gone.key());
  return {};
}

// Sorted, in the data file's partition, and with its path as the manifest spells it: readers rely on all three.
result<file_ptr> table_content::write_deletes(const content_file& of) {
  data_writer writer{position_columns(), table_.new_name("data/", ".deletes.parquet"), of.file->partition};
  row pair(2);
  pair.front().set_text(of.file->path);
  for (int64_t position = 0; position < of.file->rows; ++position) {
    if (!of.is_dead(position)) continue;
    pair.back().set_integer(position);
    writer.add(pair);
    if (writer.buffered_bytes() >= delete_group_bytes) PESSOA_CHECK(writer.flush());
  }
  return writer.finish(table_.store());
}

result<void> table_content::commit(table_change change) {
  change.files.removed = std::exchange(removed_, {});
  for (auto at = deletes_.begin(); at != deletes_.end();) {
    change.known_deletes.insert(at->first);
    const auto is_replaced = [this](const std::string& path) {
      return !files_.contains(path) || files_.at(path).has_new_dead;
    };
    std::erase_if(at->second.targets, is_replaced);
    if (at->second.targets.empty()) change.files.removed.insert(at->first);
    at = at->second.targets.empty() ? deletes_.erase(at) : std::next(at);
  }
  for (auto& [path, each] : files_) {
    if (each.is_staged) change.files.added.push_back(each.file);
    if (each.has_new_dead) {
      if (!each.is_staged) change.needed.insert(path);
      PESSOA_TRY(const auto written, write_deletes(each));
      change.files.added.push_back(written);
      deletes_[written->path].targets = {path};
    }
    each.is_staged = each.has_new_dead = false;
  }
  PESSOA_CHECK(table_.commit(change));
  return follow_table();
}

} // namespace pessoa::lake
