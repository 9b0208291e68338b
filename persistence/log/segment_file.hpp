// One of a segment's two files while it is open. It counts the open files of this process, and knows whether
// everything written has been synced, so that closing files for want of descriptors waits only for those that
// need a sync.
#pragma once

#include "persistence/env/storage_env.hpp"

#include <atomic>
#include <memory>

namespace pessoa::persistence {

class segment_file final : public random_file {
public:
  // `synced`: its content has been synced already.
  segment_file(std::unique_ptr<random_file> file, bool synced);
  ~segment_file() override;
  segment_file(const segment_file&) = delete;
  segment_file& operator=(const segment_file&) = delete;

  using random_file::write_at;
  result<void> write_at(uint64_t position, std::span<const byte_view> parts) override;
  result<size_t> read_at(uint64_t position, uint8_t* into, size_t size) const override;
  result<void> sync() override;
  void start_write_back() override { file_->start_write_back(); }
  void expect_sequential_reads() override { file_->expect_sequential_reads(); }
  result<void> truncate(uint64_t size) override;
  result<uint64_t> size() const override;

  [[nodiscard]] bool synced() const { return covered_ == writes_; }
  // Before it is closed. Requires: no writes meanwhile.
  result<void> settle() { return synced() ? result<void>{} : sync(); }

private:
  std::unique_ptr<random_file> file_;
  std::atomic<uint64_t> writes_{1};  // that are over, and what was there before
  std::atomic<uint64_t> covered_{0}; // of these, by a sync that began later
};

} // namespace pessoa::persistence
