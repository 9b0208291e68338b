// A connection to PostgreSQL on which every wait is bounded; the only user of libpq. After an error that is `unavailable`, drop it.
#pragma once

#include "pessoa/connect.hpp"
#include "services/connect/connectors/postgres/tls_rules.hpp"

struct pg_conn;
struct pg_result;

namespace pessoa::connect {

// The settings url, password and ca_file. Neither PGPASSWORD nor ~/.pgpass is read.
class pg_login {
public:
  explicit pg_login(settings& given);
  // Reads the password and libpq's service files again.
  [[nodiscard]] result<pg_options> options(bool replication) const;

private:
  pg_options options_;
  bool url_has_sslmode_ = false;
  std::optional<secret> password_;
};

class pg_rows {
public:
  explicit pg_rows(pg_result* owned = nullptr) : result_(owned) {}

  [[nodiscard]] int size() const;
  [[nodiscard]] int columns() const;
  [[nodiscard]] std::string_view column_name(int column) const;
  [[nodiscard]] uint32_t column_type(int column) const;
  [[nodiscard]] bool is_null(int row, int column) const;
  [[nodiscard]] std::string_view view(int row, int column) const; // empty for null
  [[nodiscard]] std::string text(int row, int column) const { return std::string{view(row, column)}; }
  [[nodiscard]] bool flag(int row, int column) const { return view(row, column) == "t"; }
  [[nodiscard]] int64_t number(int row, int column) const; // 0 for null
  [[nodiscard]] size_t affected() const;                   // by INSERT, UPDATE or DELETE

private:
  friend class pg_connection;
  struct closer {
    void operator()(pg_result* owned) const;
  };
  std::unique_ptr<pg_result, closer> result_;
};

std::string quote_identifier(std::string_view name);
// For a session with standard_conforming_strings, as all of ours are.
std::string quote_literal(std::string_view text);

class pg_connection {
public:
  using clock = std::chrono::steady_clock;

  // Times come in UTC and ISO form, and texts in UTF-8.
  static result<pg_connection> open(const pg_login& login, bool replication);

  // Returns the rows of the last statement. A replication connection takes no parameters.
  result<pg_rows> query(const std::string& sql, const std::vector<std::string>& parameters = {});
  // The last statement is COPY FROM STDIN.
  result<void> copy(const std::string& sql, std::string_view data);
  // The SQLSTATE of the last error; empty if the server gave none.
  [[nodiscard]] const std::string& error_state() const { return error_state_; }
  // With a SQLSTATE: the server's function that raised the error, and the column that it names, if any.
  [[nodiscard]] const std::string& error_routine() const { return error_routine_; }
  [[nodiscard]] const std::string& error_column() const { return error_column_; }

  // -- row by row ---
  result<void> begin_rows(const std::string& sql);
  // Without rows: the end.
  result<pg_rows> next_row();

  // -- after query() with START_REPLICATION ---
  // Valid until the next call. None: nothing came in time.
  result<std::optional<std::string_view>> receive(clock::time_point until);
  result<void> send(std::string_view message);

private:
  struct closer {
    void operator()(pg_conn* owned) const;
    void operator()(char* owned) const;
  };
  explicit pg_connection(pg_conn* owned) : connection_(owned) {}

  result<bool> wait(clock::time_point until, bool for_writing);
  result<void> flush();
  result<pg_rows> next_result();
  result<pg_rows> last_result();
  error failure(const pg_result* of = nullptr);

  std::unique_ptr<pg_conn, closer> connection_;
  std::unique_ptr<char, closer> message_;
  std::string error_state_, error_routine_, error_column_;
};

} // namespace pessoa::connect
