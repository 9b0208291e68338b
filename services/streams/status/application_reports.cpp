#include "services/streams/status/application_reports.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "services/streams/status/count_series.hpp"

#include <nlohmann/json.hpp>

#include <cstddef>

namespace pessoa::streams {

namespace {

using nlohmann::json;

constexpr std::string_view statement_key = "statement", error_key = "error", retired_key = "counts",
                           worker_prefix = "worker/", series_prefix = "counts/", row_cause_key = "cause/row",
                           result_cause_key = "cause/result", late_key = "latest/late",
                           unmatched_key = "latest/unmatched";
constexpr int report_version = 1;
constexpr size_t statement_bytes_max = 32 << 10, error_bytes_max = 4 << 10;

std::string dump_report(const json& value) { return json_io::print(value, {.replaces_invalid_utf8 = true}); }

// As it will be read back, also if it is not UTF-8.
std::string cut_text(std::string_view text, size_t bytes_max) {
  const auto cut = joined(text.substr(0, bytes_max), text.size() > bytes_max ? " ..." : "");
  return json_io::parse<json>(dump_report(cut)).get<std::string>();
}

client::record report_record(std::string_view key, json value) {
  value["version"] = report_version;
  return {.key = std::string{key}, .value = dump_report(value), .partition = 0};
}

json encode_error(const reported_error& of) {
  return {{"message", of.message},          {"remedy", of.remedy},    {"time", of.time_ms},
          {"endedWorker", of.ended_worker}, {"atStart", of.at_start}, {"statement", of.statement}};
}

reported_error decode_error(const json& value) {
  return {.message = value.at("message").get<std::string>(),
          .remedy = value.at("remedy").get<std::string>(),
          .time_ms = value.at("time").get<int64_t>(),
          .ended_worker = value.at("endedWorker").get<bool>(),
          .at_start = value.at("atStart").get<bool>(),
          .statement = value.at("statement").get<std::string>()};
}

json encode_counts(const problem_counts& of) {
  return {{"lateRecords", of.late_records},
          {"badRecords", of.bad_records},
          {"badRows", of.bad_rows},
          {"withdrawnResults", of.withdrawn_results},
          {"unmatchedRecords", of.unmatched_records}};
}

problem_counts decode_counts(const json& value) {
  return {.late_records = value.at("lateRecords").get<uint64_t>(),
          .bad_records = value.at("badRecords").get<uint64_t>(),
          .bad_rows = value.at("badRows").get<uint64_t>(),
          .withdrawn_results = value.at("withdrawnResults").get<uint64_t>(),
          .unmatched_records = value.value("unmatchedRecords", uint64_t{0})};
}

// A state of a newer release is taken for running.
worker_report decode_worker(const json& value, int64_t offset) {
  worker_report out{.since_ms = value.at("since").get<int64_t>(),
                    .peers = value.value("peers", std::set<std::string>{}),
                    .offset = offset};
  const auto state = value.at("state").get<std::string>();
  for (const auto each : {condition::restarting, condition::stalled, condition::failed, condition::stopped})
    if (state == name_of(each)) out.state = each;
  if (value.contains("error")) out.error = decode_error(value.at("error"));
  return out;
}

} // namespace

std::string_view name_of(condition of) {
  switch (of) {
  case condition::running:
    return "running";
  case condition::restarting:
    return "restarting";
  case condition::stalled:
    return "stalled";
  case condition::failed:
    return "failed";
  case condition::lost:
    return "lost";
  case condition::stopped:
    return "stopped";
  case condition::inactive:
    return "inactive";
  case condition::unknown:
    break;
  }
  return "unknown";
}

std::string reports_topic(const std::string& application) {
  return joined(application, '.', reports_name, ".changelog");
}

reported_error make_reported_error(const client::error& why, int64_t time_ms) {
  auto without_remedy = why;
  without_remedy.hint.clear();
  return {cut_text(client::explain(without_remedy), error_bytes_max), cut_text(why.hint, error_bytes_max),
          time_ms};
}

reported_statement reported_statement::of(std::string_view text, std::string checksum) {
  return {cut_text(text, statement_bytes_max), std::move(checksum)};
}

// -- reading ---

void application_reports::apply(const client::received& record) {
  const auto key = record.key.value_or("");
  if (!record.value) return remove(key);
  const auto value = json_io::try_parse<json>(*record.value);
  try {
    if (value.at("version").get<int>() != report_version) return;
    const bool is_foreign = value.value("topology", topology_id_) != topology_id_;
    if (key == statement_key) {
      statement =
          reported_statement{value.at("text").get<std::string>(), value.at("checksum").get<std::string>(),
                             value.value("inputs", std::set<std::string>{})};
    } else if (key == error_key) {
      last_error = is_foreign ? std::nullopt : std::optional{decode_error(value)};
      last_error_offset = record.offset;
    } else if (key == retired_key) {
      retired = retired_counts{decode_counts(value), value.at("series").get<std::set<std::string>>()};
    } else if (key == row_cause_key || key == result_cause_key) {
      (key == row_cause_key ? causes.row : causes.result) = value.at("text").get<std::string>();
    } else if (key == late_key || key == unmatched_key) {
      (key == late_key ? latest.late_ms : latest.unmatched_ms) = value.at("time").get<int64_t>();
    } else if (key.starts_with(series_prefix)) {
      // A former owner's copy may arrive after its successor's.
      const auto counts = decode_counts(value);
      auto& known = series[std::string{key.substr(series_prefix.size())}];
      if (is_newer(counts, known)) known = counts;
    } else if (key.starts_with(worker_prefix)) {
      auto report = decode_worker(value, record.offset);
      const std::string member{key.substr(worker_prefix.size())};
      remove(key);
      if (is_foreign)
        foreign_workers.insert(member);
      else
        workers[member] = std::move(report);
    } else {
      return;
    }
    is_empty = false;
  } catch (const json::exception&) {
    return; // not a report
  }
}

void application_reports::remove(std::string_view key) {
  if (key == statement_key) statement.reset();
  if (key == error_key) last_error.reset();
  if (key == retired_key) retired = {};
  if (key == row_cause_key) causes.row.clear();
  if (key == result_cause_key) causes.result.clear();
  if (key == late_key) latest.late_ms.reset();
  if (key == unmatched_key) latest.unmatched_ms.reset();
  if (key.starts_with(series_prefix)) series.erase(std::string{key.substr(series_prefix.size())});
  if (!key.starts_with(worker_prefix)) return;
  const std::string member{key.substr(worker_prefix.size())};
  workers.erase(member);
  foreign_workers.erase(member);
}

// -- writing ---

client::record application_reports::statement_record(const reported_statement& of) {
  return report_record(statement_key, {{"text", of.text}, {"checksum", of.checksum}, {"inputs", of.inputs}});
}

client::record application_reports::error_record(const reported_error& of) const {
  auto value = encode_error(of);
  value["topology"] = topology_id_;
  return report_record(error_key, std::move(value));
}

client::record application_reports::worker_record(const std::string& member, const worker_report& of) const {
  json value{{"state", std::string{name_of(of.state)}}, {"since", of.since_ms}, {"topology", topology_id_}};
  if (of.error) value["error"] = encode_error(*of.error);
  if (!of.peers.empty()) value["peers"] = of.peers;
  return report_record(joined(worker_prefix, member), std::move(value));
}

client::record application_reports::worker_deletion(const std::string& member) {
  return {.key = joined(worker_prefix, member), .partition = 0};
}

client::record application_reports::series_record(const std::string& id, const problem_counts& counts) {
  return report_record(joined(series_prefix, id), encode_counts(counts));
}

client::record application_reports::series_deletion(const std::string& id) {
  return {.key = joined(series_prefix, id), .partition = 0};
}

client::record application_reports::retired_record(const retired_counts& of) {
  auto value = encode_counts(of.counts);
  value["series"] = of.series;
  return report_record(retired_key, std::move(value));
}

std::vector<client::record> application_reports::cause_records(const missing_causes& of) {
  std::vector<client::record> out;
  if (!of.row.empty())
    out.push_back(report_record(row_cause_key, {{"text", cut_text(of.row, error_bytes_max)}}));
  if (!of.result.empty())
    out.push_back(report_record(result_cause_key, {{"text", cut_text(of.result, error_bytes_max)}}));
  return out;
}

std::vector<client::record> application_reports::cause_deletions() {
  return {{.key = std::string{row_cause_key}, .partition = 0},
          {.key = std::string{result_cause_key}, .partition = 0}};
}

std::vector<client::record> application_reports::time_records(const latest_records& of) {
  std::vector<client::record> out;
  if (of.late_ms) out.push_back(report_record(late_key, {{"time", *of.late_ms}}));
  if (of.unmatched_ms) out.push_back(report_record(unmatched_key, {{"time", *of.unmatched_ms}}));
  return out;
}

} // namespace pessoa::streams
