// The console's or the registry's connections to the cluster.
//
// On an open cluster all callers share one. On a secured cluster each login has its own, with that user's password,
// so the cluster decides about access. The credentials that the console was started with are never used.
#pragma once

#include "pessoa/keyed_topic.hpp"
#include "services/program/connection.hpp"
#include "services/registry/store/store.hpp"
#include "tools/console/http/message.hpp"

#include <mutex>

namespace pessoa::console {

// A topic without its settings, which would take kilobytes for each.
struct topic_row {
  std::string name, id;
  size_t partitions = 0, replicas = 0, leaderless = 0, under_replicated = 0;
  bool is_internal = false; // the cluster, a stream application or a connector keeps its state there
  bool is_mirror = false, is_restoring = false, is_compacted = false;
};
using topic_rows = std::shared_ptr<const std::vector<topic_row>>;

// They lack replicas, and only mirrors have their partitions. Their settings tell only whether they are compacted.
std::vector<client::topic_info> as_topic_infos(const std::vector<topic_row>& rows);

// Thread-safe.
class session {
public:
  session(client::cluster connected, std::string name, bool may_alter,
          std::shared_ptr<registry::store_copy> known_schemas)
      : cluster(std::move(connected)), user(std::move(name)), may_alter_cluster(may_alter),
        schemas(std::make_shared<registry::store>(cluster, std::move(known_schemas))) {}

  // In order of name. Reading 1,000 topics or more is slow, so such a list is reused for some seconds.
  client::result<topic_rows> topics();
  // The last such list, however old; else null. Never waits for the cluster.
  topic_rows stale_topics();
  void forget_topics();
  client::result<client::producer> producer();
  // Of the topic that has this name now. It is kept, so that appends share their producer ids.
  client::result<client::keyed_topic> keyed_topic(const std::string& name);

  client::cluster cluster;
  const std::string user;       // empty on an open cluster
  const bool may_alter_cluster; // at the time of the login
  const std::shared_ptr<registry::store> schemas;

private:
  std::mutex topics_mutex_, stale_topics_mutex_, producer_mutex_;
  topic_rows topics_, stale_topics_;
  std::chrono::steady_clock::time_point topics_expire_at_;
  std::optional<client::producer> producer_;
  std::map<std::string, client::keyed_topic> keyed_topics_; // under producer_mutex_
};

enum class service : uint8_t { console, registry };

class session_store {
public:
  static constexpr size_t sessions_max = 64;
  static constexpr std::chrono::minutes idle_max{30};

  // Does not connect: the cluster may be down. Error: invalid_config.
  static result<std::unique_ptr<session_store>> make(const program::target& to, service served);

  [[nodiscard]] bool needs_login() const { return needs_login_; }
  // Those of every session, without credentials.
  [[nodiscard]] const client::settings& settings() const { return settings_; }
  // The session of a cookie, or of Basic or Bearer credentials. Errors: denied, and those of connecting.
  client::result<std::shared_ptr<session>> find(const request& from);
  // Returns the token of a new session. Errors: denied, overloaded, and those of connecting.
  client::result<std::string> log_in(const std::string& user, const std::string& password);
  void log_out(const request& from);
  // After a denial: whether the login itself is no longer valid.
  bool drop_if_revoked(const std::shared_ptr<session>& denied);
  // Ends every call that waits.
  void close();

  // It names the port, because a browser shares cookies among the ports of a host.
  static std::string cookie_name(const request& from);

private:
  struct entry {
    std::shared_ptr<session> of;
    std::chrono::steady_clock::time_point used_at;
  };
  client::result<std::shared_ptr<session>> open(const std::string& key, const std::string& user,
                                                const std::string& password);
  std::shared_ptr<session> look_up(const std::string& key);
  bool make_room(const std::string& user);

  client::settings settings_; // without credentials
  service served_ = service::console;
  bool needs_login_ = false;
  std::shared_ptr<registry::store_copy> known_schemas_ = registry::make_store_copy();
  std::mutex mutex_;
  std::map<std::string, entry> sessions_; // by a digest of the credentials
};

} // namespace pessoa::console
