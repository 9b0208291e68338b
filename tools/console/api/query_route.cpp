// POST query: a SELECT that ends, as one answer or behind lines of progress.
#include "tools/console/api/bounded_query.hpp"
#include "tools/console/api/decoded_record.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

namespace {

constexpr std::chrono::milliseconds progress_interval{250};

result<query_request> parse_query_request(const call& c, const json_body& body) {
  query_request wanted;
  const auto flag = body.flag("decode");
  PESSOA_TRY(const auto choice, flag ? result<std::string>{*flag ? "true" : "false"} : body.text("decode"));
  PESSOA_TRY(const auto decoded, parse_decode_choice(choice));
  if (decoded.any()) wanted.decoding = {c.schema_source(), decoded, remedy_wording::console};
  PESSOA_TRY(wanted.statement, body.text("statement"));
  PESSOA_TRY(const auto zone, body.text("timeZone", ""));
  PESSOA_TRY(wanted.zone, find_time_zone(zone));
  PESSOA_TRY(wanted.skips_bad_records, body.flag("skipBadRecords"));
  PESSOA_TRY(wanted.has_text_cells, body.flag("textCells"));
  PESSOA_TRY(const auto seconds,
             body.integer("timeoutSeconds", 1, static_cast<int32_t>(query_time_max.count())));
  if (seconds) wanted.time_max = std::chrono::seconds{*seconds};
  return wanted;
}

// The last line is the result or the error. The body is complete in both cases, because a browser may drop the end of an
// incomplete one.
bool stream_query(bounded_query& query, const body_writer& write) {
  auto written_at = std::chrono::steady_clock::now();
  auto outcome = query.run([&](double share, const std::vector<std::string>& notices) {
    const auto now = std::chrono::steady_clock::now();
    if (now - written_at < progress_interval) return write({});
    written_at = now;
    return write(program::print({{"progress", share}, {"notices", notices}}) + '\n');
  });
  return write(outcome ? std::move(*outcome) : error_response(outcome.error()).body);
}

reply run_select(const call& c) {
  PESSOA_TRY(const auto body,
             json_body::parse(c.http, {"statement", "timeZone", "skipBadRecords", "textCells",
                                       "timeoutSeconds", "progress", "decode"}));
  PESSOA_TRY(auto wanted, parse_query_request(c, body));
  PESSOA_TRY(const bool shows_progress, body.flag("progress"));
  PESSOA_TRY(auto query, bounded_query::prepare(c.caller->cluster, c.caller->user, std::move(wanted)));
  response out;
  if (shows_progress) {
    out.content_type = "application/x-ndjson";
    out.stream = [query = std::make_shared<bounded_query>(std::move(query))](const body_writer& write) {
      return stream_query(*query, write);
    };
  } else {
    PESSOA_TRY(out.body, query.run([&c](double, const auto&) { return !*c.http.cancelled; }));
  }
  return out;
}

} // namespace

void add_query_route(route_table& routes) {
  routes.push_back({.method = "POST", .path = "query", .handle = run_select, .only_reads = true});
}

} // namespace pessoa::console
