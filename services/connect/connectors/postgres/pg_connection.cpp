#include "services/connect/connectors/postgres/pg_connection.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/error_reasons.hpp"
#include "schema/seams/shared_library_posix.hpp"
#include "services/connect/connectors/postgres/anchor_file.hpp"

#include <libpq-fe.h>

#include <algorithm>
#include <charconv>
#include <poll.h>
#include <thread>

namespace pessoa::connect {

namespace {

constexpr const char* server_error_prefix = "PostgreSQL: ";

// libpq is not linked. The archive carries it with Kerberos, LDAP and GnuTLS, and if it were, the host's libcurl would call
// those copies instead of its own.
struct libpq_functions : shared_library {
  libpq_functions() : shared_library("libpq.so.5") {}
#define PESSOA_PQ_FUNCTION(name) decltype(PQ##name)* name = find<decltype(PQ##name)>("PQ" #name)
  PESSOA_PQ_FUNCTION(clear);
  PESSOA_PQ_FUNCTION(cmdTuples);
  PESSOA_PQ_FUNCTION(connectStart);
  PESSOA_PQ_FUNCTION(connectdb);
  PESSOA_PQ_FUNCTION(conninfo);
  PESSOA_PQ_FUNCTION(conninfoFree);
  PESSOA_PQ_FUNCTION(conninfoParse);
  PESSOA_PQ_FUNCTION(consumeInput);
  PESSOA_PQ_FUNCTION(errorMessage);
  PESSOA_PQ_FUNCTION(finish);
  PESSOA_PQ_FUNCTION(flush);
  PESSOA_PQ_FUNCTION(fname);
  PESSOA_PQ_FUNCTION(freemem);
  PESSOA_PQ_FUNCTION(ftype);
  PESSOA_PQ_FUNCTION(getCopyData);
  PESSOA_PQ_FUNCTION(getResult);
  PESSOA_PQ_FUNCTION(getisnull);
  PESSOA_PQ_FUNCTION(getlength);
  PESSOA_PQ_FUNCTION(getvalue);
  PESSOA_PQ_FUNCTION(isBusy);
  PESSOA_PQ_FUNCTION(nfields);
  PESSOA_PQ_FUNCTION(ntuples);
  PESSOA_PQ_FUNCTION(ping);
  PESSOA_PQ_FUNCTION(putCopyData);
  PESSOA_PQ_FUNCTION(putCopyEnd);
  PESSOA_PQ_FUNCTION(resultErrorField);
  PESSOA_PQ_FUNCTION(resultErrorMessage);
  PESSOA_PQ_FUNCTION(resultStatus);
  PESSOA_PQ_FUNCTION(sendQuery);
  PESSOA_PQ_FUNCTION(sendQueryParams);
  PESSOA_PQ_FUNCTION(setNoticeProcessor);
  PESSOA_PQ_FUNCTION(setSingleRowMode);
  PESSOA_PQ_FUNCTION(setnonblocking);
  PESSOA_PQ_FUNCTION(socket);
  PESSOA_PQ_FUNCTION(status);
#undef PESSOA_PQ_FUNCTION
};

const libpq_functions& libpq() {
  static const libpq_functions loaded;
  return loaded;
}

constexpr std::chrono::seconds answer_time_max{60};
// When a stream runs dry, this lets messages collect, which saves a wakeup for each.
constexpr std::chrono::milliseconds collect_pause{2};

constexpr const char* session_settings = "SET TimeZone = 'UTC'; SET DateStyle = 'ISO'; SET IntervalStyle = "
                                         "'postgres'; SET extra_float_digits = 3; SET bytea_output = 'hex'; "
                                         "SET standard_conforming_strings = on; SET array_nulls = on; "
                                         "SET xmloption = content";

std::string on_one_line(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const bool is_space = std::iscntrl(static_cast<unsigned char>(c)) != 0 || c == ' ';
    if (!is_space || !out.ends_with(' ')) out += is_space ? ' ' : c;
  }
  if (out.ends_with(' ')) out.pop_back();
  return out.substr(0, 600);
}

// Connections, conflicts, resources, shutdowns, the system; objects in use; a session that was idle for too long.
bool state_may_pass(std::string_view state) {
  constexpr std::string_view passing[] = {"08", "40", "53", "57", "58", "XX", "55006", "55P03", "25P03"};
  return state.empty()
         || std::ranges::any_of(passing, [&](auto prefix) { return state.starts_with(prefix); });
}

// Frees the list.
pg_options take_options(PQconninfoOption* list) {
  const std::unique_ptr<PQconninfoOption, decltype(libpq_functions::conninfoFree)> owned{
      list, libpq().conninfoFree};
  pg_options out;
  for (const auto* option = list; option != nullptr && option->keyword != nullptr; ++option)
    if (option->val != nullptr) out[option->keyword] = option->val;
  return out;
}

std::string connection_string(const pg_options& options) {
  std::string out;
  for (const auto& [name, value] : options) {
    out += name + "='";
    for (const char c : value)
      out += c == '\'' || c == '\\' ? std::string{'\\', c} : std::string{c};
    out += "' ";
  }
  return out;
}

// libpq adds its variables and service files only when it starts a connection. An invalid value ends that before any name is looked up.
result<pg_options> find_options_in_effect(pg_options given) {
  given["target_session_attrs"] = "do not connect";
  const std::unique_ptr<PGconn, decltype(libpq_functions::finish)> ended{
      libpq().connectStart(connection_string(given).c_str()), libpq().finish};
  auto out = take_options(libpq().conninfo(ended.get()));
  if (out.contains("sslmode")) return out; // it has a default
  return blocked(server_error_prefix + on_one_line(libpq().errorMessage(ended.get())),
                 "check url, PGSERVICE and the service file");
}

} // namespace

// -- logging in ---

pg_login::pg_login(settings& given)
    : options_{{"connect_timeout", "10"},
               {"keepalives_idle", "10"},
               {"keepalives_interval", "5"},
               {"keepalives_count", "4"},
               {"application_name", "pessoa-connect " + given.name()}},
      password_(given.secret("password")) {
  if (!libpq().is_loaded()) {
    given.refuse("url", "needs libpq: install the package libpq5");
    return;
  }
  const auto url = given.text("url");
  auto* parsed = libpq().conninfoParse(url.c_str(), nullptr);
  if (parsed == nullptr) given.refuse("url", "must look like postgresql://USER@HOST:PORT/DATABASE");
  for (const auto& [name, value] : take_options(parsed))
    options_[name] = value;
  // libpq turns ssl=true into sslmode=require, although it does not say that the server may be anybody.
  url_has_sslmode_ = options_.contains("sslmode") && url.find("sslmode") != url.npos;
  if (options_.contains("password") || options_.contains("sslpassword"))
    given.refuse("url", R"(has a password; give it as password = { env = "NAME" } or { file = "PATH" })");
  if (const auto authority = given.path("ca_file"); !authority.empty()) {
    options_["sslrootcert"] = authority;
    if (!url_has_sslmode_) options_["sslmode"] = "verify-full";
  }
  options_["passfile"] = "/dev/null/none";
  options_["client_encoding"] = "UTF8";
}

result<pg_options> pg_login::options(bool replication) const {
  auto out = options_;
  PESSOA_TRY(auto in_effect, find_options_in_effect(out));
  for (const auto& [name, value] : verifying_options(in_effect, url_has_sslmode_))
    out[name] = in_effect[name] = value;
  if (const auto authorities = find_system_authorities(in_effect); !authorities.empty())
    out["sslrootcert"] = authorities;
  PESSOA_TRY(out["password"], password_ ? password_->reveal() : std::string{});
  out["replication"] = replication ? "database" : "false";
  return out;
}

result<pg_connection> pg_connection::open(const pg_login& login, bool replication) {
  PESSOA_TRY(auto chosen, login.options(replication));
  const anchor_file anchors{chosen.contains("sslrootcert") ? chosen["sslrootcert"] : ""};
  if (!anchors.path().empty()) chosen["sslrootcert"] = anchors.path();
  const auto options = connection_string(chosen);
  pg_connection out{libpq().connectdb(options.c_str())};
  const auto is_connected = [&out] { return libpq().status(out.connection_.get()) == CONNECTION_OK; };
  if (auto remedy = remedy_for_tls(libpq().errorMessage(out.connection_.get()));
      !is_connected() && !remedy.empty())
    return blocked(out.failure().message, std::move(remedy));
  // A refusal has no SQLSTATE. It needs a person if the server is up, and refuses once more.
  if (!is_connected() && libpq().ping(options.c_str()) != PQPING_OK) return out.failure();
  if (!is_connected()) out.connection_.reset(libpq().connectdb(options.c_str()));
  if (!is_connected())
    return blocked(out.failure().message,
                   replication ? "the user needs the right to replicate: ALTER ROLE ... REPLICATION"
                               : "check url, password and pg_hba.conf");
  libpq().setNoticeProcessor(
      out.connection_.get(), [](void*, const char*) {}, nullptr);
  libpq().setnonblocking(out.connection_.get(), 1);
  PESSOA_CHECK(out.query(session_settings));
  return out;
}

// -- rows ---

void pg_rows::closer::operator()(pg_result* owned) const { libpq().clear(owned); }
int pg_rows::size() const { return libpq().ntuples(result_.get()); }
int pg_rows::columns() const { return libpq().nfields(result_.get()); }
std::string_view pg_rows::column_name(int column) const { return libpq().fname(result_.get(), column); }
uint32_t pg_rows::column_type(int column) const { return libpq().ftype(result_.get(), column); }
bool pg_rows::is_null(int row, int column) const {
  return libpq().getisnull(result_.get(), row, column) != 0;
}

std::string_view pg_rows::view(int row, int column) const {
  return {libpq().getvalue(result_.get(), row, column),
          static_cast<size_t>(libpq().getlength(result_.get(), row, column))};
}

int64_t pg_rows::number(int row, int column) const {
  const auto digits = view(row, column);
  int64_t out = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), out);
  return out;
}

size_t pg_rows::affected() const { return std::strtoull(libpq().cmdTuples(result_.get()), nullptr, 10); }

std::string quote_identifier(std::string_view name) {
  std::string out = "\"";
  for (const char c : name)
    out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

std::string quote_literal(std::string_view text) {
  std::string out = "'";
  for (const char c : text)
    out.append(c == '\'' ? 2 : 1, c);
  return out + '\'';
}

// -- waiting ---

void pg_connection::closer::operator()(pg_conn* owned) const { libpq().finish(owned); }
void pg_connection::closer::operator()(char* owned) const { libpq().freemem(owned); }

error pg_connection::failure(const pg_result* of) {
  const auto field = [of](int code) {
    const char* text = libpq().resultErrorField(of, code);
    return on_one_line(text != nullptr ? text : "");
  };
  error_state_ = field(PG_DIAG_SQLSTATE);
  error_routine_ = field(PG_DIAG_SOURCE_FUNCTION);
  error_column_ = field(PG_DIAG_COLUMN_NAME);
  if (error_state_.empty())
    return unavailable(server_error_prefix
                       + on_one_line(of != nullptr ? libpq().resultErrorMessage(of)
                                                   : libpq().errorMessage(connection_.get())));
  const auto detail = field(PG_DIAG_MESSAGE_DETAIL), hint = field(PG_DIAG_MESSAGE_HINT);
  auto message = joined(server_error_prefix, field(PG_DIAG_MESSAGE_PRIMARY), " (", error_state_, ')',
                        detail.empty() ? "" : ": ", detail);
  if (state_may_pass(error_state_)) return unavailable(std::move(message));
  auto why = blocked(std::move(message), !hint.empty()             ? hint
                                         : error_state_ == "42501" ? "grant the user that right"
                                                                   : "correct it in the database");
  why.reason = error_reason::database_error;
  return why;
}

// False: the time is over.
result<bool> pg_connection::wait(clock::time_point until, bool for_writing) {
  pollfd watched{libpq().socket(connection_.get()), static_cast<short>(POLLIN | (for_writing ? POLLOUT : 0)),
                 0};
  if (watched.fd < 0) return failure();
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - clock::now());
  if (::poll(&watched, 1, static_cast<int>(std::max<int64_t>(0, left.count()))) == 0) return false;
  if (libpq().consumeInput(connection_.get()) == 0) return failure();
  return true;
}

result<void> pg_connection::flush() {
  for (int status = 0; (status = libpq().flush(connection_.get())) != 0;) {
    if (status < 0) return failure();
    PESSOA_TRY(const bool is_ready, wait(clock::now() + answer_time_max, true));
    if (!is_ready)
      return unavailable(joined("PostgreSQL has taken no bytes for ", answer_time_max.count(), " s"));
  }
  return {};
}

result<pg_rows> pg_connection::next_result() {
  while (libpq().isBusy(connection_.get()) != 0) {
    PESSOA_TRY(const bool is_ready, wait(clock::now() + answer_time_max, false));
    if (!is_ready)
      return unavailable(joined("PostgreSQL has not answered for ", answer_time_max.count(),
                                " s; it may wait for a lock or an open transaction"));
  }
  return pg_rows{libpq().getResult(connection_.get())};
}

// -- statements ---

result<pg_rows> pg_connection::query(const std::string& sql, const std::vector<std::string>& parameters) {
  error_state_.clear();
  std::vector<const char*> values(parameters.size());
  std::ranges::transform(parameters, values.begin(), &std::string::c_str);
  auto* raw = connection_.get();
  const int sent = values.empty() ? libpq().sendQuery(raw, sql.c_str())
                                  : libpq().sendQueryParams(raw, sql.c_str(), static_cast<int>(values.size()),
                                                            nullptr, values.data(), nullptr, nullptr, 0);
  if (sent == 0) return failure();
  PESSOA_CHECK(flush());
  return last_result();
}

result<void> pg_connection::copy(const std::string& sql, std::string_view data) {
  PESSOA_CHECK(query(sql));
  PESSOA_CHECK(send(data));
  if (libpq().putCopyEnd(connection_.get(), nullptr) != 1) return failure();
  PESSOA_CHECK(flush());
  PESSOA_CHECK(last_result());
  return {};
}

result<pg_rows> pg_connection::last_result() {
  for (result<pg_rows> last = pg_rows{};;) {
    PESSOA_TRY(auto next, next_result());
    if (!next.result_) return last;
    const auto status = libpq().resultStatus(next.result_.get());
    if (status == PGRES_COPY_BOTH || status == PGRES_COPY_IN) return next;
    if (last)
      last = status == PGRES_FATAL_ERROR || status == PGRES_BAD_RESPONSE
                 ? result<pg_rows>{failure(next.result_.get())}
                 : std::move(next);
  }
}

result<void> pg_connection::begin_rows(const std::string& sql) {
  if (libpq().sendQuery(connection_.get(), sql.c_str()) == 0
      || libpq().setSingleRowMode(connection_.get()) == 0)
    return failure();
  return flush();
}

result<pg_rows> pg_connection::next_row() {
  PESSOA_TRY(auto next, next_result());
  const auto status = libpq().resultStatus(next.result_.get());
  if (status == PGRES_SINGLE_TUPLE) return next;
  if (status != PGRES_TUPLES_OK) return failure(next.result_.get());
  return next_result();
}

// -- replication ---

result<std::optional<std::string_view>> pg_connection::receive(clock::time_point until) {
  for (;;) {
    char* data = nullptr;
    const int size = libpq().getCopyData(connection_.get(), &data, 1);
    message_.reset(data);
    if (size > 0) return std::optional{std::string_view{data, static_cast<size_t>(size)}};
    if (size < -1) return failure();
    if (size == -1) {
      PESSOA_TRY(const auto ended, next_result());
      const bool has_failed = libpq().resultStatus(ended.result_.get()) == PGRES_FATAL_ERROR;
      return has_failed ? failure(ended.result_.get()) : unavailable("PostgreSQL has ended the replication");
    }
    if (clock::now() >= until) return std::optional<std::string_view>{};
    PESSOA_TRY(const bool has_more, wait(clock::now(), false));
    if (has_more) continue;
    std::this_thread::sleep_for(collect_pause);
    PESSOA_CHECK(wait(until, false));
  }
}

result<void> pg_connection::send(std::string_view message) {
  if (libpq().putCopyData(connection_.get(), message.data(), static_cast<int>(message.size())) != 1)
    return failure();
  return flush();
}

} // namespace pessoa::connect
