#include "services/connect/connectors/postgres/lock_watch.hpp"

#include "schema/base/result.hpp"
#include "services/connect/connectors/postgres/catalogue.hpp"

#include <condition_variable>

namespace pessoa::connect {

namespace {

constexpr std::chrono::milliseconds waiter_check_interval{250};

constexpr const char* waiters_query =
    "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND $1::int = ANY (pg_blocking_pids(pid)))";

} // namespace

lock_watch::lock_watch(pg_login login, std::string backend)
    : login_(std::move(login)), backend_(std::move(backend)),
      thread_([this](const std::stop_token& stop) { watch(stop); }) {}

void lock_watch::watch(const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any sleeper;
  std::unique_lock lock{mutex};
  while (!sleeper.wait_for(lock, stop, waiter_check_interval, [&stop] { return stop.stop_requested(); }))
    if (!look()) server_.reset();
}

result<void> lock_watch::look() {
  if (!server_) {
    PESSOA_TRY(auto opened, open_for_capture(login_, false));
    server_ = std::make_unique<pg_connection>(std::move(opened));
  }
  PESSOA_TRY(const auto found, server_->query(waiters_query, {backend_}));
  if (!found.flag(0, 0)) return {};
  has_ended_session_ = true;
  PESSOA_CHECK(server_->query("SELECT pg_terminate_backend($1::int)", {backend_}));
  return {};
}

} // namespace pessoa::connect
