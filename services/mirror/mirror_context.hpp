// The two clusters of a mirror, and the state of its copies, which all its threads share.
#pragma once

#include "client/mirror_access.hpp"
#include "services/mirror/copied_batches.hpp"
#include "services/mirror/copy_progress.hpp"
#include "services/mirror/log_anchor.hpp"
#include "services/mirror/topic_rules.hpp"
#include "services/program/connection.hpp"

#include <condition_variable>
#include <mutex>
#include <set>

namespace pessoa::mirror {

struct mirror_options {
  program::connection_options connection;
  std::string from, from_config;
  topic_selection selection;
  bool as_json = false;
  bool allows_hidden = false;
  bool is_promotion = false;
  std::vector<std::string> kept_groups;
};

[[nodiscard]] int64_t mirror_time_ms();
// With the last cause of a timeout.
[[nodiscard]] std::string reason_of(const client::error& why);

struct topic_copy {
  const client::topic_info info;              // without its partitions
  std::optional<int64_t> delete_retention_ms; // once it was seen to be compacted
  bool is_retired = false;                    // it was promoted or deleted
};

// A checker compares an unchecked partition with its source. Then the thread of the source's leader copies it, until any error.
enum class copy_phase : uint8_t { unchecked, checking, copying };

struct partition_copy {
  const std::shared_ptr<topic_copy> topic;
  const int32_t index;
  copy_progress progress;
  copy_phase phase = copy_phase::unchecked;
  uint64_t checks = 0; // outcomes from before the last check are dropped
  uint32_t failures = 0;
  std::chrono::steady_clock::time_point check_at = {};
  source_fetch_item next = {}; // ahead of the position while a write is under way
  int64_t source_start = 0;
  std::optional<log_anchor> anchor = {}; // only if `next` has no topic id
  // Since then its check needs records that come slowly, as from a bucket.
  std::optional<std::chrono::steady_clock::time_point> deferred_at = {};

  [[nodiscard]] bool is_active() const {
    return !topic->is_retired && progress.state() != mirror_state::stopped;
  }
  [[nodiscard]] bool is_copying() const { return phase == copy_phase::copying && is_active(); }
  // After a pause that grows with each failure in a row.
  void check_again();
  void fail(const client::error& why, int64_t since_ms = mirror_time_ms());
  void succeed();
};
using partition_copy_ptr = std::shared_ptr<partition_copy>;

class mirror_context {
public:
  // Errors also: invalid_argument, if both are one cluster.
  static client::result<std::unique_ptr<mirror_context>> open(const mirror_options& options,
                                                              program::console& term);
  mirror_context(mirror_options given, client::cluster to, std::unique_ptr<source_cluster> from,
                 std::string from_id, program::console& term);

  // From any thread.
  void say(const std::string& text);
  void warn(const std::string& text);
  // Forgets the copies that were promoted or deleted. Returns the destination's topics by name.
  client::result<std::map<std::string, client::topic_info>> look_at_destination();
  void stop();

  // These require the mutex.
  [[nodiscard]] std::vector<partition_copy_ptr> all_partitions() const;
  // False once the mirror stops.
  bool wait(std::unique_lock<std::mutex>& lock, std::chrono::milliseconds time,
            const std::function<bool()>& until);

  const mirror_options options;
  client::cluster destination;
  const std::unique_ptr<source_cluster> source;
  const std::string source_id;

  std::mutex report_mutex; // an older report must not overtake a newer one; taken before the other

  std::mutex mutex; // for the members below, and all that they point to
  std::condition_variable changed;
  std::map<std::string, std::vector<partition_copy_ptr>> copies; // by topic; each has a partition
  std::string topics_left_out, groups_left_out;
  std::set<std::string> refused_topics; // that have had a lasting problem, so no copy is waited for
  bool wants_topics = false;            // a copy was deleted, and begins anew
  bool is_stopping = false;

private:
  program::console& term_;
  std::mutex term_mutex_;
};

client::result<void> delete_reports(const client::cluster& destination, const std::string& topic);

// The first few of several problems, in one text.
[[nodiscard]] std::string summary_of(const std::vector<std::string>& problems);

} // namespace pessoa::mirror
