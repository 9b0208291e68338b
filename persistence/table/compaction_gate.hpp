// Keeps reads from starting compactions in one LevelDB database.
//
// LevelDB compacts a file once a few hundred lookups have passed through it, even if its filter answered them. Under many lookups
// each flushed write buffer is then merged with the whole table. It has no option against that, but it asks the environment to
// run the job. A job that a read has asked for waits here until there is a write buffer to flush; it then does that instead.
#pragma once

#include <leveldb/env.h>

#include <mutex>
#include <optional>
#include <set>
#include <string>

namespace pessoa::persistence {

class compaction_gate final : public leveldb::EnvWrapper {
public:
  // While one exists, this thread reads.
  class read_scope {
  public:
    read_scope();
    ~read_scope();
    read_scope(const read_scope&) = delete;
    read_scope& operator=(const read_scope&) = delete;
  };

  explicit compaction_gate(leveldb::Env& target) : EnvWrapper(&target) {}
  ~compaction_gate() override { remove_obsolete_files(); }

  // To be called before the database is closed, which waits for the job.
  void release();
  // To be called now and then by the database's user.
  void remove_obsolete_files();

  void Schedule(void (*function)(void*), void* argument) override;
  leveldb::Status NewWritableFile(const std::string& path, leveldb::WritableFile** out) override;
  leveldb::Status RemoveFile(const std::string& path) override;

private:
  std::optional<std::pair<void (*)(void*), void*>> held_; // only the user's thread touches it
  std::mutex mutex_;
  std::set<std::string> obsolete_;
};

} // namespace pessoa::persistence
