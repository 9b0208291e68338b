#include "pessoa/streams/settings.hpp"

#include "schema/base/prometheus_text.hpp"
#include "schema/base/result.hpp"
#include "schema/base/units.hpp"
#include "schema/topic_config.hpp"
#include "services/streams/core/failure.hpp"
#include "services/streams/settings_check.hpp"

#include <charconv>

namespace pessoa::streams {

namespace {

enum class range_unit : uint8_t { none, milliseconds, bytes };

struct setting_range {
  std::string_view key;
  int64_t least, most;
  range_unit unit = range_unit::none;
};
constexpr int64_t day_ms = 86'400'000;
constexpr setting_range commit_interval_range{"commit.interval.ms", 0, day_ms, range_unit::milliseconds},
    memory_range{"memory.bytes", 1 << 20, 1LL << 40, range_unit::bytes},
    close_when_idle_range{"close.when.idle.ms", 1, 366 * day_ms, range_unit::milliseconds},
    wait_after_idle_range{"wait.after.idle.ms", 0, day_ms, range_unit::milliseconds},
    replicas_range{"replication.factor", 1, 32767};

error out_of_range(const setting_range& range, std::string_view value) {
  return with_remedy(ec::invalid_config, joined(range.key, " is ", pessoa::quoted(value)),
                     joined("choose a whole number from ", range.least, " to ", range.most));
}

result<void> check_range(const setting_range& range, int64_t value) {
  if (value < range.least || value > range.most) return out_of_range(range, std::to_string(value));
  return {};
}

result<int64_t> parse_in_range(const setting_range& range, std::string_view text) {
  int64_t value = 0;
  if (range.unit != range_unit::none && has_unit(text)) {
    const auto scaled = range.unit == range_unit::bytes ? parse_size(text) : parse_milliseconds(text);
    if (!scaled) {
      auto why = out_of_range(range, text);
      why.message += ", which is " + scaled.error().message;
      return why;
    }
    value = *scaled;
  } else {
    const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (failed != std::errc{} || end != text.data() + text.size()) return out_of_range(range, text);
  }
  PESSOA_CHECK(check_range(range, value));
  return value;
}

result<bad_record_policy> parse_policy(std::string_view text) {
  if (text == "stop") return bad_record_policy::stop;
  if (text == "skip") return bad_record_policy::skip;
  if (text == "dead-letter") return bad_record_policy::dead_letter;
  return with_remedy(ec::invalid_config, "on.bad.record is " + pessoa::quoted(text),
                     "choose stop, skip or dead-letter");
}

} // namespace

result<void> settings::set(std::string_view key, std::string_view value) {
  if (key == commit_interval_range.key) {
    PESSOA_TRY(const auto ms, parse_in_range(commit_interval_range, value));
    commit_interval = std::chrono::milliseconds{ms};
  } else if (key == close_when_idle_range.key) {
    PESSOA_TRY(const auto ms, parse_in_range(close_when_idle_range, value));
    close_when_idle = std::chrono::milliseconds{ms};
  } else if (key == wait_after_idle_range.key) {
    PESSOA_TRY(const auto ms, parse_in_range(wait_after_idle_range, value));
    wait_after_idle = std::chrono::milliseconds{ms};
  } else if (key == memory_range.key) {
    PESSOA_TRY(const auto bytes, parse_in_range(memory_range, value));
    memory_bytes = static_cast<size_t>(bytes);
  } else if (key == replicas_range.key) {
    PESSOA_TRY(const auto count, parse_in_range(replicas_range, value));
    replicas = static_cast<int32_t>(count);
  } else if (key == "on.bad.record") {
    PESSOA_TRY(on_bad_record, parse_policy(value));
  } else if (key == "state.dir") {
    state_dir = value;
  } else {
    return with_remedy(ec::invalid_config, "streams have no setting " + pessoa::quoted(key),
                       "there are commit.interval.ms, close.when.idle.ms, memory.bytes, on.bad.record, "
                       "replication.factor, state.dir and wait.after.idle.ms");
  }
  return {};
}

result<void> check_settings(const settings& given) {
  PESSOA_CHECK(check_range(commit_interval_range, given.commit_interval.count()));
  PESSOA_CHECK(check_range(memory_range, static_cast<int64_t>(given.memory_bytes)));
  if (given.close_when_idle) PESSOA_CHECK(check_range(close_when_idle_range, given.close_when_idle->count()));
  PESSOA_CHECK(check_range(wait_after_idle_range, given.wait_after_idle.count()));
  return check_range(replicas_range, given.replicas.value_or(1));
}

std::string to_prometheus(const metrics& values, std::string_view application) {
  struct series {
    std::string_view name;
    uint64_t value;
    std::string_view help;
  };
  const series all[] = {
      {"records_read_total", values.records_read, "Records read from input and repartition topics."},
      {"records_written_total", values.records_written, "Records written to output topics."},
      {"late_records_total", values.late_records, "Records that came after their grace."},
      {"unmatched_records_total", values.unmatched_records,
       "Records of a stream that found no row in a joined table."},
      {"null_records_total", values.null_records, "Records skipped for a null key or value."},
      {"bad_records_total", values.bad_records,
       "Bad records that were skipped or sent to the dead-letter topic."},
      {"commits_total", values.commits, "Committed transactions."},
      {"task_restarts_total", values.task_restarts, "Tasks opened again after a failure."},
      {"restored_records_total", values.restored_records, "Changelog records applied to local state."},
      {"tasks", values.tasks, "Tasks that this worker owns."},
      {"running_tasks", values.running_tasks, "Tasks that have restored their state."},
      {"lag", values.lag,
       "Input records that the running tasks have not processed yet, up to the oldest open transaction: at "
       "most; counted by offsets. Rows of tables that await a refresh count too."},
      {"withdrawn_results_total", values.withdrawn_results,
       "Times that the result of a table's group could no longer be computed."},
      {"bad_rows_total", values.bad_rows, "Times that a stored row of a table has turned bad."},
      {"missing_results", values.missing_results, "Groups of the running tasks whose result is withdrawn."},
      {"missing_rows", values.missing_rows, "Rows of the running tasks that are left out as bad."},
  };
  const auto label = format_metric_label("application", application);
  std::string out;
  for (const auto& [suffix, value, help] : all) {
    const auto name = "pessoa_streams_" + std::string{suffix};
    append_metric_header(out, name, help, conventional_metric_type(name));
    append_metric_sample(out, name, label, std::to_string(value));
  }
  return out;
}

} // namespace pessoa::streams
