// Writes the records of `topic copy` in transactions. Each also stores, as the offsets of a group, how far the source has been
// read and where the target ends. So another run goes on behind the last commit, and can tell other records from the copy's.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/producer.hpp"

#include <chrono>

namespace pessoa::cli {

// By partition.
struct copy_progress {
  std::vector<int64_t> read, written;
};

class copy_writer {
public:
  // Fences an earlier run, and aborts its open transaction.
  static client::result<copy_writer> open(const client::cluster& cluster, const std::string& from,
                                          const std::string& to, std::string_view codec);

  // Of earlier runs between these two topics. `read` lacks the partitions that the source has gained since.
  [[nodiscard]] client::result<std::optional<copy_progress>> find_progress() const;
  // Before the first record.
  void start(std::vector<int64_t> written) {
    written_ = std::make_shared<std::vector<int64_t>>(std::move(written));
  }

  // Requires: the record has its partition.
  client::result<void> write(const client::record& record);
  [[nodiscard]] bool is_commit_due() const;
  client::result<void> commit(const std::vector<int64_t>& read);

  // Deletes the group, which would hold up the removal of tombstones in both topics.
  [[nodiscard]] client::result<void> forget_progress() const;

private:
  copy_writer(client::admin admin, client::producer producer, std::string from, std::string to)
      : admin_(std::move(admin)), producer_(std::move(producer)), from_(std::move(from)), to_(std::move(to)) {
  }
  client::result<void> begin();

  client::admin admin_;
  client::producer producer_;
  std::string from_, to_;
  std::shared_ptr<std::vector<int64_t>> written_; // of the client's thread, until a flush has ended
  std::optional<std::chrono::steady_clock::time_point> begun_; // of the open transaction
};

} // namespace pessoa::cli
