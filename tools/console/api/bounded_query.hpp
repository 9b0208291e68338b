// A SELECT within the console's limits: few at once, each with little time, memory and output.
#pragma once

#include "services/program/json.hpp"
#include "services/query/query.hpp"

namespace pessoa::console {

inline constexpr std::chrono::seconds query_time_max{30};

struct query_request {
  std::string statement;
  types::time_zone zone;
  schemas::decoding_setup decoding;
  bool skips_bad_records = false;
  bool has_text_cells = false; // for JSON parsers that round numbers
  std::chrono::seconds time_max = query_time_max;
};

class bounded_query {
public:
  // Gets the share of the input that is read, and the notices so far. False ends the query.
  using observer = std::function<bool(double share, const std::vector<std::string>& notices)>;

  // Errors: those of plan_query(); invalid_argument for an INSERT; overloaded while too many queries run.
  // A user runs one at a time. `user` is empty on an open cluster, where callers cannot be told apart.
  static client::result<bounded_query> prepare(const client::cluster& cluster, const std::string& user,
                                               query_request wanted);

  // The result as a line of JSON. Errors: those of run_query(), and timed_out. Call it once.
  client::result<std::string> run(const observer& observe);

private:
  class turn;
  bounded_query(client::cluster cluster, query_request wanted, query::planned_query planned,
                std::shared_ptr<turn> held)
      : cluster_(std::move(cluster)), wanted_(std::move(wanted)), planned_(std::move(planned)),
        turn_(std::move(held)) {}

  client::cluster cluster_;
  query_request wanted_;
  query::planned_query planned_;
  std::shared_ptr<turn> turn_;
};

} // namespace pessoa::console
