#include "tools/cli/records/atomic_write.hpp"

#include "schema/seams/seams_posix.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

namespace pessoa::cli {

namespace {

constexpr std::chrono::milliseconds default_transaction_timeout = std::chrono::minutes{5};
constexpr size_t given_id_bytes_max = 1024;

result<std::chrono::milliseconds> parse_transaction_timeout(const std::string& text) {
  PESSOA_TRY(const auto time, program::parse_duration(text));
  if (time.count() < 1 || time > std::chrono::hours{7 * 24})
    return error{ec::invalid_argument, "the transaction timeout must be between 1ms and 7d"};
  return time;
}

} // namespace

result<void> atomic_options::complete(std::string_view acks) {
  if (!enabled && (id || timeout))
    return error{ec::invalid_argument, "--transactional-id and --transaction-timeout need --atomic"};
  if (!enabled) return {};
  if (acks != "all") return error{ec::invalid_argument, "--atomic needs --acks all"};
  if (!id) id = fmt::format("pessoa-produce-{:016x}", make_system_random()->next());
  if (id->empty() || id->size() > given_id_bytes_max)
    return error{ec::invalid_argument,
                 fmt::format("--transactional-id takes 1 to {} bytes", given_id_bytes_max)};
  return {};
}

void atomic_options::apply(client::settings& settings) const {
  if (!enabled) return;
  settings.set("transactional.id", id.value_or("")).value();
  settings
      .set("transaction.timeout.ms", std::to_string(timeout.value_or(default_transaction_timeout).count()))
      .value();
}

void add_atomic_options(program::command app, atomic_options& target) {
  app.add_flag("--atomic", target.enabled, "Write all of the input or nothing, in one transaction");
  app.add_text("--transactional-id", target.id,
               "With --atomic: aborts what an earlier run with this id has left open (a random one)");
  app.add_parsed("--transaction-timeout", target.timeout, parse_transaction_timeout,
                 "With --atomic: the transaction is aborted if it takes longer (5m)");
}

client::result<void> end_atomic_write(client::producer& producer, bool complete) {
  auto ended = complete ? producer.commit_transaction() : producer.abort_transaction();
  if (complete && ended) return {};
  auto why =
      complete ? ended.error() : client::error{ec::transaction_aborted, "the input was not read to its end"};
  why.hint = why.in_doubt() ? "look for the records with 'pessoa consume' before writing them again"
                            : "run the command again; a slow input needs a longer --transaction-timeout";
  return why;
}

} // namespace pessoa::cli
