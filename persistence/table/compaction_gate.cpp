#include "persistence/table/compaction_gate.hpp"

#include <utility>

namespace pessoa::persistence {

namespace {

thread_local bool thread_reads = false;

} // namespace

compaction_gate::read_scope::read_scope() { thread_reads = true; }
compaction_gate::read_scope::~read_scope() { thread_reads = false; }

// LevelDB has at most one job scheduled.
void compaction_gate::Schedule(void (*function)(void*), void* argument) {
  if (thread_reads)
    held_.emplace(function, argument);
  else
    target()->Schedule(function, argument);
}

void compaction_gate::release() {
  if (const auto job = std::exchange(held_, std::nullopt)) target()->Schedule(job->first, job->second);
}

// A write that finds the buffer full begins a new log.
leveldb::Status compaction_gate::NewWritableFile(const std::string& path, leveldb::WritableFile** out) {
  if (path.ends_with(".log")) release();
  return target()->NewWritableFile(path, out);
}

// A job ends by removing files, without LevelDB's lock. Reads in that time would give it a successor, which no gate sees as theirs.
leveldb::Status compaction_gate::RemoveFile(const std::string& path) {
  const std::lock_guard lock{mutex_};
  obsolete_.insert(path);
  return leveldb::Status::OK();
}

void compaction_gate::remove_obsolete_files() {
  std::set<std::string> paths;
  {
    const std::lock_guard lock{mutex_};
    paths.swap(obsolete_);
  }
  for (const auto& path : paths)
    static_cast<void>(target()->RemoveFile(path)); // LevelDB names it again if it stays
}

} // namespace pessoa::persistence
