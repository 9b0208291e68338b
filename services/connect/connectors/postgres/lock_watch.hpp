// Ends a session as soon as another one waits for its locks, and so makes all later ones wait.
//
// It has a thread and a connection of its own, because the connector is not called while the cluster takes no records.
#pragma once

#include "services/connect/connectors/postgres/pg_connection.hpp"

#include <atomic>
#include <thread>

namespace pessoa::connect {

class lock_watch {
public:
  // `backend` is the process id of a session of the same user.
  lock_watch(pg_login login, std::string backend);

  [[nodiscard]] bool has_ended_session() const { return has_ended_session_; }

private:
  void watch(const std::stop_token& stop);
  result<void> look();

  pg_login login_;
  std::string backend_;
  std::unique_ptr<pg_connection> server_;
  std::atomic<bool> has_ended_session_ = false;
  std::jthread thread_;
};

} // namespace pessoa::connect
