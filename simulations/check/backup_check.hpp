// Judges one backup of the transactions' topics and of the trimmed log, from what their writers and readers know.
#pragma once

#include "client/backup/cut_contents.hpp"
#include "simulations/workload/transaction_history.hpp"
#include "simulations/workload/trimmed_log.hpp"

#include <set>

namespace pessoa::sim {

struct saved_record {
  std::string key, value;
  friend bool operator==(const saved_record&, const saved_record&) = default;
};

// The copy of one partition.
struct saved_log {
  int64_t start = 0; // above that of the cut, if records were removed during the copy
  std::map<int64_t, saved_record> records = {};
  std::vector<bytes> batches = {}; // with those of gaps
};

class backup_check {
public:
  static constexpr const char* one_cut = "a_backup_is_one_cut";
  static constexpr const char* one_cut_about = "a backup has all that was acknowledged before it, and each "
                                               "transaction with its offsets whole or not at all";
  static constexpr const char* readable = "a_cut_stays_readable";
  static constexpr const char* readable_about = "compaction and DeleteRecords take nothing from a backup "
                                                "whose hold has lasted, and an abandoned hold ends";
  static constexpr const char* exclusive = "a_restore_is_exclusive";
  static constexpr const char* exclusive_about =
      "a restored topic has the saved records and no others, and refuses another batch at their offsets";

  // When the backup begins.
  backup_check(world& of, const history& past, transaction_history& transactions, const trimmed_log& trimmed);

  void cut_taken() { deletions_before_cut_ = trimmed_.deletions_asked(); }
  // Requires: the hold has lasted.
  void judge(const client::cluster_cut& cut, const std::map<place, saved_log>& logs);

private:
  void judge_trimmed(const saved_log& log);
  void judge_transaction(const planned_transaction& whole, const std::map<place, saved_log>& logs);
  void judge_counters(const client::cut_topic& topic, const std::set<size_t>& saved);

  world& world_;
  const history& past_;
  transaction_history& transactions_;
  const trimmed_log& trimmed_;
  std::set<size_t> committed_before_; // numbers of transactions
  std::map<int64_t, std::string> acknowledged_before_;
  int64_t deletions_before_cut_ = 0;
};

} // namespace pessoa::sim
