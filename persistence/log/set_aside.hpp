// The folder `set-aside/` of a data directory: records that a replica had to give up, and that may exist nowhere else.
//
//   set-aside/TOPICID-INDEX.MILLISECONDS/topic      the topic's name
//   set-aside/TOPICID-INDEX.MILLISECONDS/records    a truncated tail, or frames of the journal: record batches, one after another
//   set-aside/TOPICID-INDEX.MILLISECONDS/*.log      or the files of a whole replica; `records` then has what only the journal had
//   set-aside/TOPICID-INDEX.MILLISECONDS/unchecked  empty; nobody has decided yet whether health must name the entry
//   set-aside/metadata.MILLISECONDS/                the files of a damaged metadata log
//
// Thread-safe. Everything but entries(), take_unchecked() and check_later() blocks, and is durable when it returns.
#pragma once

#include "persistence/log/partition_log.hpp"
#include "schema/records/log_tip.hpp"

#include <map>
#include <mutex>
#include <set>

namespace pessoa::persistence {

class set_aside_store {
public:
  struct entry {
    std::string name;
    partition_key key;
    timestamp time;
  };

  set_aside_store(storage_env& env, const std::string& data_directory)
      : env_(env), path_(data_directory + "/set-aside") {}

  // Lists the entries, and changes nothing.
  result<void> load();
  [[nodiscard]] std::vector<entry> entries() const; // in order of name
  [[nodiscard]] std::string path_of(const std::string& name) const { return path_ + "/" + name; }

  // Copies the batches from the one that holds `from` to the end of the log. Returns the entry's name.
  result<std::string> save_tail(const partition_log& log, offset from, const std::string& topic,
                                timestamp now);
  // For a closed log that is to be moved: saves the journal's frames behind its segments in its folder. A damaged log has not taken them.
  result<void> save_journalled(const std::string& folder, const partition_key& key,
                               const journal_frames& journal);
  // For a log that is not opened: its frames become an unchecked entry. Returns its name; empty if there are none, or if an
  // earlier start has saved them.
  result<std::string> save_unclaimed(const partition_key& key, const journal_frames& journal,
                                     const std::string& topic, timestamp now);
  // Moves the folder of a closed log. Returns the name of the entry, which is unchecked.
  result<std::string> move_replica(const std::string& folder, const partition_key& key,
                                   const std::string& topic, timestamp now);
  // Moves these files of the metadata log's folder. They are no entry, and stay until a person removes them. Returns their path.
  result<std::string> move_metadata(const std::string& folder, const std::vector<std::string>& names,
                                    timestamp now);
  result<void> remove(const std::string& name);

  // Each unchecked entry is given once, and once more after check_later() or a start.
  [[nodiscard]] std::vector<entry> take_unchecked();
  void check_later(const std::string& name);
  result<void> mark_checked(const std::string& name);
  // Of the entry's intact batches.
  [[nodiscard]] result<log_tip> tip_of(const entry& which) const;

  // The topic's id if its name could not be saved.
  [[nodiscard]] std::string topic_of(const entry& which) const;
  // Visits the intact batches in order. Returns how many bytes are damaged.
  result<uint64_t> read(const entry& which, const batch_visitor& visit) const;

private:
  // Creates the store's folder, and finds a name that is free.
  result<entry> prepare(const partition_key& key, timestamp now);
  result<std::string> write_entry(const partition_key& key, const std::string& topic, timestamp now,
                                  const std::function<result<void>(const std::string& folder)>& fill);
  result<std::string> publish(const std::string& folder, const entry& added);

  storage_env& env_;
  const std::string path_;
  mutable std::mutex mutex_;
  std::map<std::string, entry> entries_;
  std::set<std::string> unchecked_;
};

using timed_batch_visitor =
    std::function<void(const batch_header& header, byte_view batch, timestamp append_time)>;
// Visits the intact batches that a closed log has in its folder or in the journal, in order and each once, whatever is damaged or
// missing between them. Changes nothing. Returns how many bytes of its segments are damaged.
result<uint64_t> read_intact_batches(storage_env& env, const std::string& folder, const partition_key& key,
                                     const journal_frames& journal, const timed_batch_visitor& visit);

} // namespace pessoa::persistence
