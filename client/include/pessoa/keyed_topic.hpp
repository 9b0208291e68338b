// Reads a topic by key, and appends to a key only if nobody else has. The topic needs index.keys=true.
//
//   auto accounts = pessoa::client::keyed_topic::open(*cluster, "accounts");
//   auto newest = accounts->get("ana");
//   auto stored = accounts->append_if("ana", (*newest)->offset, {{.value = "withdrawn 80"}});
//
// A lookup sees every write that was acknowledged with acks=all before it began, and nothing of open or aborted transactions. It
// waits for a transaction that is open on its key.
//
// Errors of all functions: invalid_argument (a key above 64 KiB); invalid_config (the topic lacks the setting, or has a record in
// another partition than its key's); unknown_topic_id (it was deleted since open()); topic_denied; timed_out, after
// "default.api.timeout.ms". Any thread may call; copies are the same handle.
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

struct keyed_record {
  int32_t partition = -1;
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  std::optional<std::string> value = {}; // none: a tombstone, which only a history has
  std::vector<header> headers = {};
  friend bool operator==(const keyed_record&, const keyed_record&) = default;
};

struct history_page {
  std::vector<keyed_record> records = {}; // oldest first
  int64_t next = 0;                       // the `from` of the following page, or of a later look
  bool has_more = false;
  bool may_lack_records =
      false; // retention, a deletion, compaction or a loss may have removed some from `from` on
};

class key_calls;

class keyed_topic {
public:
  // Error also: unknown_topic.
  static result<keyed_topic> open(const cluster& cluster, std::string_view topic);

  // Both as they were at open().
  [[nodiscard]] std::string id() const;
  [[nodiscard]] int32_t partitions() const;

  // The key's newest record. None: there is none, or it is a tombstone.
  [[nodiscard]] result<std::optional<keyed_record>> get(std::string_view key) const;
  // One entry for each key, in their order. It is no snapshot: each key is read at some moment during the call.
  [[nodiscard]] result<std::vector<std::optional<keyed_record>>>
  get_many(std::vector<std::string> keys) const;
  // Up to `limit` records of the key, from that offset on.
  [[nodiscard]] result<history_page> history(std::string_view key, int64_t from = 0,
                                             size_t limit = 1'000) const;

  // Appends the records, all or none, if the key's newest record has the `expected` offset; without one, if the key is absent. They get
  // that key. Returns the place of the last one, whose offset the next append expects. Errors also: condition_failed, with
  // `present_offset`. Only an error that is in_doubt() may have stored them: read the history to find out.
  [[nodiscard]] result<delivery> append_if(std::string_view key, std::optional<int64_t> expected,
                                           std::vector<record> records) const;

  // These two do not wait. `done` is called once, on the cluster's thread: be quick, do not wait, do not throw.
  void get(std::string_view key, std::function<void(const result<std::optional<keyed_record>>&)> done) const;
  void append_if(std::string_view key, std::optional<int64_t> expected, std::vector<record> records,
                 std::function<void(const result<delivery>&)> done) const;

private:
  keyed_topic(cluster on, std::shared_ptr<key_calls> calls)
      : cluster_(std::move(on)), calls_(std::move(calls)) {}

  cluster cluster_;
  std::shared_ptr<key_calls> calls_;
};

} // namespace pessoa::client
