// GET topics/T/records: one page with a cursor, or a stream that follows or exports.
#include "client/transaction_wait.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "tools/console/api/routes.hpp"
#include "tools/console/api/subscriptions.hpp"

namespace pessoa::console {

namespace {

using scan_clock = std::chrono::steady_clock;

// A search returns its cursor after these, so that it holds no worker for long.
constexpr std::chrono::seconds search_time_max{2};
constexpr size_t search_bytes_max = 64U << 20U;
// It is exceeded by at most one record.
constexpr size_t page_bytes_max = 1U << 20U;
// Proxies refuse a response with large headers.
constexpr size_t header_bytes_max = 2048;

// A plus sign arrives as a space if it is not encoded. Only the space between a date and its time is meant as one.
std::string restore_plus_signs(std::string offset) {
  for (size_t i = 0; i < offset.size(); ++i) {
    const bool follows_date = i > 10 && offset[i - 11] == '@' && offset[i - 6] == '-' && offset[i - 3] == '-';
    if (offset[i] == ' ' && !follows_date) offset[i] = '+';
  }
  return offset;
}

result<scan_request> parse_scan_request(const call& c) {
  scan_request wanted{c.name()};
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const auto offset = restore_plus_signs(text_parameter(c.http, "offset").value_or("start"));
  PESSOA_TRY(wanted.range, formats::parse_offset(offset, timestamp{now.count()}));
  PESSOA_TRY(wanted.partitions, partition_parameters(c.http));
  PESSOA_TRY(wanted.follow, flag_parameter(c.http, "follow"));
  wanted.is_cancelled = [cancelled = c.http.cancelled] { return cancelled->load(); };
  const auto on_deleted = text_parameter(c.http, "onDeleted").value_or("stop");
  PESSOA_CHECK(check_name(on_deleted, {"stop", "skip"}, "value of onDeleted"));
  if (on_deleted == "skip") wanted.deleted = client::on_deleted::skip;
  wanted.cursor = text_parameter(c.http, "cursor");
  if (const auto resumed = c.http.header("last-event-id"); !resumed.empty()) wanted.cursor = resumed;
  return wanted;
}

client::result<record_filter> parse_filter(const call& c, const schemas::decoding_setup& decoding) {
  record_filter filter{
      {text_parameter(c.http, "key"), text_parameter(c.http, "contains"), text_parameter(c.http, "header")}};
  PESSOA_TRY(const auto zone, find_time_zone(text_parameter(c.http, "timeZone").value_or("")));
  if (const auto text = text_parameter(c.http, "where")) {
    PESSOA_TRY(auto condition, query::record_condition::compile(
                                   c.caller->cluster, c.name(), *text,
                                   {.zone = zone, .wording = remedy_wording::console, .decoding = decoding}));
    filter.where.emplace(std::move(condition));
  }
  return filter;
}

client::result<read_options> parse_read_options(const call& c, bool follow) {
  const auto& from = c.http;
  PESSOA_TRY(const auto decoded, parse_decode_choice(text_parameter(from, "decode").value_or("false")));
  PESSOA_TRY(auto filter, parse_filter(c, {c.schema_source(), decoded}));
  read_options options{std::move(filter), {decoded, c.schema_source()}};
  PESSOA_TRY(options.keeps_bytes, flag_parameter(from, "keepBytes"));
  PESSOA_TRY(options.limit, integer_parameter(from, "limit", 1, INT64_MAX));
  PESSOA_TRY(options.preview_bytes, integer_parameter(from, "preview", 1, body_bytes_max));
  const bool wants_events = from.header("accept").find("text/event-stream") != std::string::npos;
  options.format = text_parameter(from, "format")
                       .value_or(!follow        ? "page"
                                 : wants_events ? "events"
                                                : "jsonl");
  PESSOA_CHECK(check_name(options.format, {"page", "jsonl", "csv", "events"}, "format"));
  if (follow && options.format == "page")
    return {ec::invalid_argument, "a page cannot follow: leave out format"};
  // An export has no place for a count, so it must not lose records without being told to.
  options.on_bad_record =
      text_parameter(from, "onBadRecord").value_or(options.format == "page" ? "report" : "stop");
  PESSOA_CHECK(check_name(options.on_bad_record, {"stop", "skip", "report"}, "value of onBadRecord"));
  if (options.format == "csv" && options.on_bad_record == "report")
    return {ec::invalid_argument, "CSV cannot report bad records: let onBadRecord be stop or skip"};
  return options;
}

program::json blocked_as_json(const client::admin& admin,
                              const std::vector<reports::blocked_partition>& blocked) {
  auto list = program::json::array();
  if (blocked.empty()) return list;
  const auto transactions = reports::unfinished_transactions(admin);
  for (const auto& [at, missing, cause] : blocked) {
    auto ids = program::json::array();
    for (const auto& transaction : transactions)
      if (std::ranges::count(transaction.partitions, at) > 0) ids.push_back(transaction.id);
    list.push_back({{"partition", at.partition},
                    {"lastStableOffset", missing.start},
                    {"endOffset", missing.end},
                    {"transactions", std::move(ids)}});
  }
  return list;
}

reply read_page(record_scan& scan, read_options& options, const call& c) {
  const auto& from = c.http;
  const auto blocked = blocked_as_json(c.admin(), scan.blocked());
  const auto deadline = scan_clock::now() + search_time_max;
  // In JSON a record can take six times its size. So a large one ends its page, and such pages take turns.
  static std::mutex large_records;
  std::unique_lock large_record_turn{large_records, std::defer_lock};
  std::string body = "{\"records\":[";
  int64_t found = 0, scanned = 0, bad = 0;
  program::json first_bad;
  size_t scanned_bytes = 0;
  while (!scan.is_done() && found < options.limit.value_or(100) && body.size() < page_bytes_max
         && scanned_bytes < search_bytes_max) {
    // Each record may need another schema.
    const bool may_wait = !scan.has_buffered() || options.decoder.is_on();
    if (may_wait && (scan_clock::now() > deadline || *from.cancelled)) break;
    PESSOA_TRY(const auto* record, scan.next());
    if (record == nullptr) continue;
    ++scanned;
    scanned_bytes += size_of(*record);
    const auto decoded = options.decoder.decode(*record);
    PESSOA_TRY(const auto judged, judge_record(options, decoded));
    if (judged.why_bad && bad++ == 0) first_bad = *judged.why_bad;
    if (!judged.is_returned) continue;
    if (found++ > 0) body += ',';
    const auto shown = to_shown(decoded, options);
    if (size_of(shown.record) > page_bytes_max / 4 && !options.preview_bytes) large_record_turn.lock();
    append_record_line(body, shown, options.preview_bytes);
    if (large_record_turn) break;
  }
  program::json progress{{"cursor", scan.cursor().text()}, {"done", scan.is_done()},
                         {"scannedRecords", scanned},      {"scannedBytes", scanned_bytes},
                         {"remaining", scan.remaining()},  {"blocked", blocked}};
  if (options.filter.where || options.decoder.is_on()) {
    progress["badRecords"] = bad;
    progress["firstBadRecord"] = first_bad;
    progress["warnings"] = program::json::array();
  }
  if (auto& where = options.filter.where) {
    // The warnings speak of the first records, which a later page has not seen.
    if (!from.query.contains("cursor"))
      for (auto& each : where->take_warnings())
        progress["warnings"].push_back(std::move(each));
    progress["notices"] = where->take_notices();
  }
  for (const auto& each : scan.take_deleted())
    progress["deleted"].push_back(deleted_as_json(each));
  if (scanned == 0 && !scan.is_done() && scan_clock::now() > deadline) {
    const auto troubles = scan.troubles();
    progress["notices"].push_back(
        "waiting: "
        + (troubles.empty() ? "no records have come in time; older ones may have to come from the bucket, "
                              "of which 'pessoa bucket' tells more"
                            : troubles.back()));
  }
  body += "]," + program::print(progress).substr(1) + '\n';
  return response{200, std::move(body)};
}

bool export_records(record_scan& scan, read_options& options, bool follows, const body_writer& write) {
  auto chunk = stream_head(options, scan.cursor());
  auto written_at = scan_clock::now();
  const auto fail = [&](const client::error& why) {
    write(chunk + failure_line(options, why));
    return false;
  };
  for (int64_t found = 0; !scan.is_done() && found < options.limit.value_or(INT64_MAX);) {
    const auto record = scan.next();
    if (!record) return fail(record.error());
    if (follows)
      for (const auto& each : scan.take_deleted())
        chunk += deleted_line(options, each);
    if (*record != nullptr) {
      const auto is_returned = append_streamed(chunk, **record, options, scan.cursor(), write);
      if (!is_returned) return fail(is_returned.error());
      found += *is_returned ? 1 : 0;
    }
    if (scan.has_buffered() && chunk.size() < chunk_bytes_max) continue;
    if (chunk.empty()) chunk = heartbeat(options, scan.cursor(), scan_clock::now() - written_at);
    if (!chunk.empty()) written_at = scan_clock::now();
    if (!write(std::exchange(chunk, {}))) return false;
  }
  return write(std::move(chunk));
}

// An export has only records, so the warnings of its condition come from a trial before its headers are sent.
client::result<std::vector<std::string>> try_export(const call& c, const scan_request& wanted) {
  constexpr int64_t tried_records_max = 1000;
  PESSOA_TRY(auto options, parse_read_options(c, false));
  auto& filter = options.filter;
  PESSOA_TRY(auto scan, record_scan::open(c.caller->cluster, wanted));
  const auto deadline = scan_clock::now() + search_time_max;
  for (int64_t tried = 0; tried < tried_records_max && !scan.is_done();) {
    if (scan_clock::now() > deadline || *c.http.cancelled) break;
    PESSOA_TRY(const auto* record, scan.next());
    if (record == nullptr) continue;
    const auto decoded = options.decoder.decode(*record);
    if (const auto found = filter.text.matches(decoded); !found || !*found) continue;
    ++tried;
    (void)holds(*filter.where, decoded); // the export deals with bad records
  }
  auto warnings = filter.where->take_warnings();
  std::ranges::move(filter.where->take_notices(), std::back_inserter(warnings));
  return warnings;
}

// A JSON array in ASCII, because warnings quote the names of members. It is shortened to fit a header.
std::string warnings_as_header(std::vector<std::string> warnings) {
  for (;;) {
    auto text = json_io::print(program::json(warnings), {.ascii_only = true, .replaces_invalid_utf8 = true});
    if (text.size() <= header_bytes_max) return text;
    if (warnings.size() > 1)
      warnings.pop_back();
    else
      warnings.front().resize(warnings.front().size() / 2);
  }
}

// For open transactions, before the response begins. A thread of the server is busy meanwhile.
constexpr std::chrono::seconds export_wait_max{8};

reply read_records(const call& c, subscription_hub& hub) {
  PESSOA_TRY(auto wanted, parse_scan_request(c));
  PESSOA_TRY(auto options, parse_read_options(c, wanted.follow));
  wanted.is_export = options.format != "page";
  PESSOA_TRY(auto scan, record_scan::open(c.caller->cluster, wanted));
  if (options.format == "page") return read_page(scan, options, c);
  PESSOA_TRY(const auto topic, c.caller->cluster.topic(wanted.topic));
  options.partitions = static_cast<int32_t>(topic.partitions.size());
  if (!wanted.follow && !scan.blocked().empty()) {
    PESSOA_TRY(const auto reader, create_lone_consumer(c.caller->cluster));
    PESSOA_CHECK(await_transactions(reader, scan.blocked(),
                                    {.is_cancelled = wanted.is_cancelled, .patience = export_wait_max}));
    PESSOA_TRY(scan, record_scan::open(c.caller->cluster, wanted));
  }
  response out;
  out.content_type = options.format == "csv"      ? "text/csv; charset=utf-8"
                     : options.format == "events" ? "text/event-stream"
                                                  : "application/x-ndjson";
  // The name of a topic needs no escaping.
  if (options.format != "events")
    out.headers["Content-Disposition"] =
        joined("attachment; filename=\"", c.name(), '.', options.format, '"');
  // The body has only records. The text has no control characters: describe_blocked() escapes them.
  if (wanted.follow && !scan.blocked().empty())
    out.headers["Pessoa-Blocked"] =
        reports::describe_blocked(c.admin(), scan.blocked()).substr(0, header_bytes_max);
  if (options.filter.where && !wanted.follow) {
    PESSOA_TRY(auto warnings, try_export(c, wanted));
    if (!warnings.empty()) out.headers["Pessoa-Warnings"] = warnings_as_header(std::move(warnings));
  }
  if (wanted.follow && scan.cursor().limits.empty()) {
    PESSOA_TRY(out.feed, hub.subscribe(c.caller, std::move(wanted), std::move(scan), std::move(options)));
    return out;
  }
  out.stream = [scan = std::make_shared<record_scan>(std::move(scan)), follows = wanted.follow,
                options = std::make_shared<read_options>(std::move(options))](const body_writer& write) {
    return export_records(*scan, *options, follows, write);
  };
  return out;
}

} // namespace

void add_read_route(route_table& routes) {
  routes.push_back(
      {"GET",
       "topics/{topic}/records",
       [hub = std::make_shared<subscription_hub>()](const call& c) { return read_records(c, *hub); },
       {"offset", "partition", "cursor", "limit", "key", "contains", "header", "where", "timeZone",
        "onBadRecord", "onDeleted", "preview", "follow", "format", "decode", "keepBytes"}});
}

} // namespace pessoa::console
