#include "tools/cli/streams/pipeline.hpp"

#include "client/scan.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/row_headers.hpp"
#include "schema/topic_config.hpp"
#include "services/expressions/expression_tokens.hpp"
#include "services/expressions/record_query.hpp"
#include "services/expressions/unmatched_rows.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "services/reports/earlier_rows.hpp"
#include "services/sql/execution/version_watch.hpp"
#include "services/streams/core/failure.hpp"
#include "services/streams/core/statement_tag.hpp"
#include "tools/cli/streams/event_time.hpp"

#include <cmath>
#include <set>

namespace pessoa::cli {

namespace {

// A record after its expressions.
struct evaluated {
  bool kept = true;
  int64_t time = 0;
  std::optional<std::string> key;
  std::optional<std::string> payload; // the value to write, or the encoded numbers to aggregate
};

} // namespace
} // namespace pessoa::cli

template <>
struct pessoa::streams::codec<pessoa::cli::numbers> {
  static std::string encode(const cli::numbers& value) { return value.encode(); }
  static cli::numbers decode(std::string_view bytes) { return cli::numbers::decode(bytes); }
};

// A repartition topic has the payload alone.
template <>
struct pessoa::streams::codec<pessoa::cli::evaluated> {
  static std::string encode(const cli::evaluated& record) {
    return record.payload ? "=" + *record.payload : "";
  }
  static cli::evaluated decode(std::string_view bytes) {
    return {.payload = bytes.empty() ? std::nullopt : std::optional<std::string>{bytes.substr(1)}};
  }
};

namespace pessoa::cli {

namespace {

number number_of(const expressions::sql_value& value, const std::string& flag) {
  if (const auto* text = std::get_if<expressions::sql_text>(&value))
    throw std::runtime_error{flag + " gives the text " + pessoa::quoted(text->bytes)
                             + " instead of a number"};
  if (const auto* whole = std::get_if<int64_t>(&value)) return *whole;
  const auto* real = std::get_if<double>(&value);
  if (real != nullptr && !std::isfinite(*real)) throw std::runtime_error{flag + " gives an infinite number"};
  return real != nullptr ? number{*real} : number{};
}

std::string json_of(const expressions::sql_value& value, const std::string& flag) {
  const auto* text = std::get_if<expressions::sql_text>(&value);
  if (text == nullptr) return number_as_json(number_of(value, flag));
  try {
    return text->is_json ? std::string{text->bytes} : json_io::print(program::json(text->bytes));
  } catch (const program::json::exception&) {
    throw std::runtime_error{flag + " gives text that is not UTF-8"};
  }
}

// The expressions of --select make one value, so a test for NULL in any of them speaks for all.
bool payload_needs_value(const pipeline_options& options) {
  auto all = options.value.value_or("");
  for (const auto& [name, text] : options.select)
    all += text + "\n, ";
  return expressions::find_column_uses(all).needs_value();
}

// Copies share their queries and what they have noticed.
class evaluator {
public:
  static client::result<evaluator> make(const pipeline_options& options, const warning_sink& warn,
                                        std::shared_ptr<expressions::absence_watch> absences) {
    evaluator out{options, warn};
    out.absences_ = std::move(absences);
    if (options.time) out.columns_.push_back({"--time", *options.time, expressions::expression_use::scalar});
    if (options.time && options.where) {
      PESSOA_TRY(out.time_alone_, expressions::record_query::prepare(out.columns_, std::nullopt));
    }
    if (options.key) out.columns_.push_back({"--key", *options.key});
    if (options.value) out.columns_.push_back({"--value", *options.value});
    for (const auto& [name, text] : options.select) {
      out.columns_.push_back({"--select " + name, text});
      out.member_prefixes_.push_back((out.member_prefixes_.empty() ? "{" : ",") + program::print(name) + ":");
    }
    for (const auto& column : options.aggregates)
      out.columns_.push_back({"the aggregate " + column.name,
                              column.of == aggregate_column::function::count ? "NULL" : column.expression,
                              expressions::expression_use::number});
    const auto condition =
        options.where ? std::optional{expressions::expression{"--where", *options.where}} : std::nullopt;
    PESSOA_TRY(out.query_, expressions::record_query::prepare(out.columns_, condition));
    for (const auto& warning : out.query_->warnings())
      warn(warning);
    out.query_->report_empty_text_to(warn);
    PESSOA_CHECK(out.watch_absences(condition));
    if (options.deletes_unmatched) {
      PESSOA_TRY(out.deletions_, expressions::unmatched_rows::prepare(*condition));
    }
    if (options.aggregates.empty()) PESSOA_CHECK(out.prepare_for_tombstones(condition));
    return out;
  }

  evaluated operator()(const client::received& record) const {
    if (!record.value) return of_tombstone(record);
    absences_->add_record(record);
    if (!query_->evaluate(record))
      return becomes_tombstone(record) ? evaluated{.time = std::max<int64_t>(0, record.timestamp_ms)}
                                       : evaluated{.kept = false, .time = time_of_dropped(record)};
    absences_->add_row(*query_);
    size_t next = 0;
    evaluated out{.time = options_.time ? times_->read(query_->column(next++)) : record.timestamp_ms};
    if (options_.key) out.key = expressions::bytes_of(query_->column(next++), "--key");
    out.payload = payload_of(*query_, record, next);
    return out;
  }

private:
  evaluator(pipeline_options options, const warning_sink& warn)
      : options_(std::move(options)),
        times_(std::make_shared<event_time_reader>(options_.time_zone, options_.time_unit, warn)) {}

  client::result<void> watch_absences(const std::optional<expressions::expression>& condition) const {
    if (condition) PESSOA_CHECK(absences_->watch_fields(*condition));
    for (const auto& each : columns_)
      PESSOA_CHECK(absences_->watch_fields(each));
    auto column = columns_.size() - options_.aggregates.size();
    for (const auto& each : options_.aggregates) {
      if (each.of != aggregate_column::function::count) absences_->watch_aggregate(column, columns_[column]);
      ++column;
    }
    return {};
  }

  // The same columns, without the expressions that a tombstone passes.
  client::result<void> prepare_for_tombstones(std::optional<expressions::expression> condition) {
    if (condition) condition->text = expressions::condition_for_tombstones(condition->text);
    auto columns = columns_;
    size_t next = 0;
    tombstones_keep_time_ =
        options_.time && expressions::find_column_uses(columns[next++].text).needs_value();
    if (tombstones_keep_time_) columns[0].text = "NULL";
    if (options_.key) key_uses_ = expressions::find_column_uses(columns[next++].text);
    tombstones_stay_ = payload_needs_value(options_);
    if (tombstones_stay_) columns.resize(next);
    PESSOA_TRY(tombstone_query_, expressions::record_query::prepare(columns, condition));
    return {};
  }

  [[nodiscard]] bool becomes_tombstone(const client::received& unmatched) const {
    return deletions_ && deletions_->may_have_matched(unmatched);
  }

  [[nodiscard]] evaluated of_tombstone(const client::received& record) const {
    if (!options_.aggregates.empty()) return {}; // counted as a null, by key_by() or the aggregate
    if (!tombstone_query_->evaluate(record)) return {.kept = false, .time = time_of_dropped(record)};
    size_t next = options_.time ? 1 : 0;
    evaluated out{.time = options_.time && !tombstones_keep_time_
                              ? times_->read(tombstone_query_->column(0))
                              : std::max<int64_t>(0, record.timestamp_ms)};
    if (options_.key)
      out.key = expressions::key_of_tombstone(tombstone_query_->column(next++), key_uses_, "--key");
    if (!tombstones_stay_) out.payload = payload_of(*tombstone_query_, record, next);
    return out;
  }

  [[nodiscard]] std::optional<std::string> payload_of(const expressions::record_query& query,
                                                      const client::received& record, size_t first) const {
    if (options_.value) return expressions::bytes_of(query.column(first), "--value");
    if (first == columns_.size())
      return record.value ? std::optional<std::string>{*record.value} : std::nullopt;
    numbers to_aggregate;
    std::string object;
    for (auto i = first; i < columns_.size(); ++i)
      if (options_.select.empty())
        to_aggregate.values.push_back(number_of(query.column(i), columns_[i].flag));
      else
        object += member_prefixes_[i - first] + json_of(query.column(i), columns_[i].flag);
    return options_.select.empty() ? to_aggregate.encode() : object + "}";
  }

  // A record that --where drops moves event time if it has one, and need not have one.
  [[nodiscard]] int64_t time_of_dropped(const client::received& record) const {
    if (!time_alone_) return std::max<int64_t>(0, record.timestamp_ms);
    try {
      return time_alone_->evaluate(record) ? std::max<int64_t>(0, times_->read(time_alone_->column(0))) : 0;
    } catch (const std::runtime_error&) {
      return 0;
    }
  }

  pipeline_options options_;
  std::shared_ptr<event_time_reader> times_;
  std::vector<expressions::expression> columns_;
  std::vector<std::string> member_prefixes_;
  std::shared_ptr<expressions::record_query> query_, time_alone_, tombstone_query_;
  std::shared_ptr<expressions::absence_watch> absences_;
  std::optional<expressions::unmatched_rows> deletions_;
  expressions::column_uses key_uses_;
  bool tombstones_keep_time_ = false, tombstones_stay_ = false;
};

// Warns once for each snapshot of a topic.
auto make_skip_warning(const warning_sink& warn) {
  using snapshots = std::set<std::pair<std::string, std::string>>;
  return [warn, warned = std::make_shared<snapshots>()](const client::received& record) {
    if (warned->emplace(record.topic, captured_row::header_of(record, "lsn")).second)
      warn(joined("rows that a snapshot has sent again to topic ", record.topic,
                  " are skipped; if a migration has changed their values, the aggregates keep the old ones"));
  };
}

using record_decoder = std::function<evaluated(const client::received&)>;

record_decoder warning_of_versions(record_decoder decode, const std::string& topic,
                                   const client::cluster& cluster, const warning_sink& warn) {
  const auto found = cluster.topic(topic); // the worker reports a failure
  const bool is_table = found && client::is_compacted(*found);
  const auto watch = std::make_shared<sql::version_watch>(
      is_table,
      "These aggregates count every version of a row and ignore deletes. To aggregate the present rows, "
      "use pessoa sql with FROM "
          + sql::table_reference(topic, is_table) + ", and a new output topic.");
  return [decode = std::move(decode), watch, warn](const client::received& record) {
    if (const auto warning = watch->check(record)) warn(*warning);
    return decode(record);
  };
}

std::string describe_aggregates(const pipeline_options& options) {
  constexpr const char* functions[] = {"count", "sum", "min", "max", "mean"};
  std::vector<std::string> parts;
  for (const auto& column : options.aggregates)
    parts.push_back(column.name + "=" + functions[static_cast<size_t>(column.of)] + "(" + column.expression
                    + ")");
  return program::join(parts, ", ");
}

// Of the flags that decide the results.
std::string checksum_of_flags(const pipeline_options& o, const std::string& to) {
  auto parts = o.from;
  std::ranges::sort(parts);
  parts.insert(parts.end(), {to, describe_aggregates(o), query::describe_conversions(o.schemas, o.time_zone),
                             o.window ? o.emit.value_or("final") : "",
                             joined(o.time_unit ? static_cast<int>(*o.time_unit) : -1, ' ',
                                    o.repeated_rows ? static_cast<int>(*o.repeated_rows) : -1)});
  for (const auto& text : {o.where, o.key, o.value, o.time})
    parts.push_back(text.value_or(""));
  for (const auto& span : {o.window, o.advance, o.session, o.grace})
    parts.push_back(span ? std::to_string(span->count()) : "");
  for (const auto& [name, text] : o.select)
    parts.push_back(joined(name, '=', text));
  if (o.deletes_unmatched) parts.emplace_back("--delete-unmatched");
  const auto all = program::join(parts, "\n");
  return std::to_string(crc32c(as_bytes(all)));
}

// Decodes before the expressions, and encodes behind them, where a failure still makes a bad record.
evaluated evaluate_by_schemas(const evaluator& evaluate, const client::received& record, bool aggregates,
                              query::stream_schemas& schemas) {
  auto out = [&] {
    if (!schemas.decoding.parts().any()) return evaluate(record);
    const auto decoded = schemas.decoding.to_text(record);
    if (decoded) return evaluate(*decoded);
    if (registry::is_bad_record(decoded.error())) throw std::runtime_error{decoded.error().message};
    throw streams::task_failure{decoded.error()};
  }();
  if (out.payload && !aggregates) out.payload = schemas.encoded_value(std::move(*out.payload));
  // State has the key as text, which no new version of a schema changes.
  if (out.key && schemas.encoders.keys) std::ignore = schemas.encoded_key(*out.key);
  return out;
}

client::result<evaluator> make_silent_evaluator(const pipeline_options& options) {
  const warning_sink ignore = [](const std::string&) {};
  return evaluator::make(options, ignore, std::make_shared<expressions::absence_watch>(ignore));
}

// The record itself, its key, and the operands that are not NULL.
size_t count_aggregated_values(const evaluator& evaluate, const client::received& record,
                               query::stream_schemas& schemas) {
  try {
    const auto out = evaluate_by_schemas(evaluate, record, true, schemas);
    if (!out.kept || !out.payload) return 0;
    const auto operands = numbers::decode(*out.payload).values;
    return (out.key ? 2 : 1) + operands.size() - static_cast<size_t>(std::ranges::count(operands, number{}));
  } catch (const std::runtime_error&) {
    return 0;
  }
}

// SQLite reads a framed record only as far as its first byte.
std::string suggest_decoding(const client::received& record, const schemas::decode_options& decoded) {
  const bool has_frame = (!decoded.values && record.value && registry::framed_id(*record.value))
                         || (!decoded.keys && record.key && registry::framed_id(*record.key));
  return has_frame ? "; the record begins with a schema id, so give --decode" : "";
}

// No single record is at fault for the result of an aggregate.
std::string encoded_totals(const query::stream_schemas& schemas, std::string json) {
  try {
    return schemas.encoded_value(std::move(json));
  } catch (const std::runtime_error& e) {
    throw streams::task_failure{
        client::with_remedy(ec::invalid_record, std::string{"an aggregate has failed: "} + e.what(),
                            "change the aggregates, or register a version that fits them: sums of fractions "
                            "are doubles here, and exact in pessoa sql; --on-bad-record "
                            "does not apply behind an aggregate")};
  }
}

template <class K>
void write_results(const streams::stream<K, evaluated>& input, const pipeline_options& options,
                   const std::string& to, const query::stream_schemas& schemas) {
  const bool rewrites_value = options.value || !options.select.empty() || !options.aggregates.empty()
                              || schemas.decoding.parts().values || schemas.encoders.values;
  const auto stale = query::stale_id_headers(options.key.has_value(), rewrites_value);
  const auto write = [&](const auto& results) {
    if constexpr (std::is_same_v<K, std::string>) {
      if (schemas.encoders.keys)
        return results
            .with_key([&schemas](const std::string& key, const auto&) { return schemas.encoded_key(key); })
            .write(to, stale);
    }
    results.write(to, stale);
  };
  const auto records = input.map(&evaluated::payload);
  if (options.aggregates.empty()) return write(records);
  const totals columns{options.aggregates};
  auto add = [columns](numbers& state, const std::string& payload) {
    columns.add(state, numbers::decode(payload));
  };
  auto window_as_json = [columns, &schemas](const streams::windowed<numbers>& result) {
    return encoded_totals(schemas, "{\"start\":" + std::to_string(result.start)
                                       + ",\"end\":" + std::to_string(result.end) + ","
                                       + columns.members(result.value) + "}");
  };
  if (options.session) {
    auto merge = [columns](numbers& state, const numbers& later) { columns.merge(state, later); };
    const auto sessions = records.window(streams::session{*options.session, *options.grace});
    write(
        sessions.aggregate(pipeline_totals_name, columns.initial(), add, merge).final().map(window_as_json));
  } else if (options.window) {
    const auto windows =
        records
            .window(
                streams::hopping{*options.window, options.advance.value_or(*options.window), *options.grace},
                options.calendar)
            .aggregate(pipeline_totals_name, columns.initial(), add);
    write((options.emit == "updates" ? windows.updates() : windows.final()).map(window_as_json));
  } else {
    auto as_json = [columns, &schemas](const numbers& state) {
      return encoded_totals(schemas, "{" + columns.members(state) + "}");
    };
    write(records.aggregate(pipeline_totals_name, columns.initial(), add).updates().map(as_json));
  }
}

} // namespace

std::optional<std::string> find_contradiction(const pipeline_options& o) {
  const bool windowed = o.window || o.session;
  if (o.value && !o.select.empty()) return "--value and --select both make the value: choose one";
  if (!o.aggregates.empty() && (o.value || !o.select.empty()))
    return "with an aggregate, the results are the value: leave out --value and --select";
  if (!o.time && (o.time_unit || (!o.window && !o.time_zone.name().empty())))
    return "--time-zone and --time-unit need --time";
  if (o.deletes_unmatched && (!o.where || o.key || !o.aggregates.empty()))
    return "--delete-unmatched needs --where, and a copy that keeps its keys: no --key and no aggregate";
  if (o.trusts_partitions && (o.key || o.aggregates.empty()))
    return "--no-repartition needs an aggregate, and no --key";
  if (o.window && o.session) return "choose --window or --session";
  if (windowed && o.aggregates.empty())
    return "a window needs an aggregate: --count, --sum, --min, --max or --mean";
  if (windowed && !o.grace)
    return "a window needs --grace: how long it waits for records that are out of order, such as 10s or 0s";
  if (!windowed && o.grace) return "--grace needs --window or --session";
  if (o.advance && !o.window) return "--advance needs --window";
  if (o.emit && o.emit != "final" && o.emit != "updates") return "--emit is final or updates";
  if (o.emit == "final" && !windowed)
    return "--emit final needs --window or --session: without one, no result is final";
  if (o.emit == "updates" && (o.session || o.aggregates.empty()))
    return "--emit updates needs an aggregate, and no --session";
  if (o.schemas.encode.keys && !o.key) return "--encode-keys needs --key; --key key takes the record's own";
  if (auto why = o.schemas.find_contradiction()) return why;
  std::set<std::string> names;
  if (windowed) names = {"start", "end"};
  for (const auto& column : o.aggregates)
    if (!names.insert(column.name).second)
      return "the results have two members named " + pessoa::quoted(column.name);
  for (const auto& [name, text] : o.select)
    if (!names.insert(name).second) return "the results have two members named " + pessoa::quoted(name);
  return std::nullopt;
}

client::result<void> check_expressions(const pipeline_options& options) {
  PESSOA_CHECK(make_silent_evaluator(options));
  return {};
}

client::result<streams::topology> make_pipeline(const pipeline_options& options, const std::string& to,
                                                const warning_sink& warn,
                                                const std::shared_ptr<expressions::absence_watch>& absences,
                                                query::stream_schemas& schemas,
                                                const client::cluster& cluster) {
  PESSOA_TRY(const auto evaluate, evaluator::make(options, warn, absences));
  PESSOA_TRY(const auto silent, make_silent_evaluator(options));
  const reports::earlier_rows::value_counter count = [silent, &schemas](const client::received& record) {
    return count_aggregated_values(silent, record, schemas);
  };
  // Without an aggregate the row keeps its header, so that the reader of the results decides.
  const auto earlier = options.repeated_rows || options.aggregates.empty()
                           ? nullptr
                           : std::make_shared<reports::earlier_rows>(cluster);
  auto gate = schemas.gate();
  if (earlier && schemas.preview_signals == nullptr) // a preview waits in passes()
    gate = [earlier, count, has_schemas = gate](const client::received& record) {
      return (!has_schemas || has_schemas(record)) && earlier->is_ready(record, count);
    };
  const auto decode = [evaluate, earlier, count, warn_of_skip = make_skip_warning(warn),
                       aggregates = !options.aggregates.empty(),
                       repeats = options.repeated_rows.value_or(program::repeat_policy::keep),
                       &schemas](const client::received& record) {
    const auto passes = earlier ? earlier->passes(record, program::repeated_rows_flag, count)
                                : program::passes_repeat_policy(record, repeats, program::repeated_rows_flag);
    if (passes && !*passes) {
      if (earlier) warn_of_skip(record);
      return evaluated{.kept = false};
    }
    try {
      auto out = evaluate_by_schemas(evaluate, record, aggregates, schemas);
      if (passes || !out.kept) return out;
    } catch (const std::runtime_error& e) {
      throw std::runtime_error{e.what() + suggest_decoding(record, schemas.decoding.parts())};
    }
    throw streams::task_failure{passes.error()};
  };
  streams::topology app{options.application};
  app.tag(streams::statement_tag, checksum_of_flags(options, to));
  auto read = [&](const std::string& topic) {
    return app.read<std::optional<std::string>, evaluated>(
        topic, {.time = &evaluated::time,
                .decode = options.aggregates.empty() ? record_decoder{decode}
                                                     : warning_of_versions(decode, topic, cluster, warn),
                .gate = gate,
                .is_table = options.aggregates.empty()});
  };
  auto input = read(options.from.front());
  for (size_t i = 1; i < options.from.size(); ++i)
    input = input.merge(read(options.from[i]));
  const auto kept = input.filter(&evaluated::kept);
  if (!options.aggregates.empty())
    app.tag(pipeline_totals_name, schemas.with_key_encoding(describe_aggregates(options)));
  if (options.repartitions) {
    const auto own_key = [](const std::optional<std::string>& key, const evaluated& record) {
      return record.payload ? key : std::nullopt;
    };
    app.tag(pipeline_repartition_name, "the record's own key");
    write_results(kept.key_by(pipeline_repartition_name, own_key), options, to, schemas);
    return app;
  }
  if (!options.key) {
    write_results(kept, options, to, schemas);
    return app;
  }
  const auto key = "key " + *options.key;
  app.tag(pipeline_repartition_name,
          expressions::find_column_uses(*options.key).reads_key ? schemas.with_key_decoding(key) : key);
  write_results(kept.key_by(pipeline_repartition_name, &evaluated::key), options, to, schemas);
  return app;
}

} // namespace pessoa::cli
