#include "services/connect/command/expressions.hpp"

#include "schema/base/printable.hpp"
#include "services/expressions/absence_watch.hpp"
#include "services/expressions/record_query.hpp"
#include "services/expressions/unmatched_rows.hpp"

namespace pessoa::connect {

namespace {

struct prepared_expression {
  std::shared_ptr<expressions::record_query> query;          // null if the setting is not given
  std::shared_ptr<expressions::record_query> for_tombstones; // of `where`
  expressions::column_uses uses;

  [[nodiscard]] expressions::sql_value of(const client::received& record) const {
    query->evaluate(record);
    return query->column(0);
  }
};

// A transform has no access to the connector's log, which is standard error.
std::function<void(const std::string&)> warning_printer(const settings& given) {
  return [prefix = given.name() + ": warning: "](const std::string& warning) {
    print_to_stderr(prefix + warning);
  };
}

// A worker that ends before the sample is full warns then.
struct field_watch {
  explicit field_watch(const settings& given) : absences(warning_printer(given)) {}
  field_watch(const field_watch&) = delete;
  field_watch& operator=(const field_watch&) = delete;
  ~field_watch() { absences.finish(); }

  expressions::absence_watch absences;
};

prepared_expression prepare_expression(settings& given, const std::string& key,
                                       std::vector<std::string>& warnings) {
  if (!given.has(key)) return {};
  const expressions::expression wanted{"expression", given.text(key)};
  const auto query = key == "where" ? expressions::record_query::prepare({}, wanted)
                                    : expressions::record_query::prepare({wanted}, std::nullopt);
  if (!query) {
    given.refuse(key, "is no " + query.error().message + "; " + query.error().hint);
    return {};
  }
  for (const auto& warning : (*query)->warnings())
    warnings.push_back(given.name() + ": the " + key + " " + warning);
  (*query)->report_empty_text_to(warning_printer(given));
  prepared_expression out{*query, nullptr, expressions::find_column_uses(wanted.text)};
  if (key != "where") return out;
  const auto reduced = expressions::record_query::prepare(
      {}, expressions::expression{wanted.flag, expressions::condition_for_tombstones(wanted.text)});
  if (!reduced) {
    given.refuse(
        key,
        "cannot be applied to tombstones; begin it with value IS NULL OR, or with value IS NOT NULL AND");
    return {};
  }
  out.for_tombstones = *reduced;
  return out;
}

std::optional<expressions::unmatched_rows> read_deletions(settings& given, bool has_filter) {
  constexpr const char* name = "delete_unmatched";
  if (!given.flag(name)) return std::nullopt;
  if (!given.has("where")) given.refuse(name, "needs where");
  if (given.has("key")) given.refuse(name, "needs a copy that keeps its keys; leave out key");
  if (!has_filter) return std::nullopt;
  const auto prepared = expressions::unmatched_rows::prepare({"expression", given.text("where")});
  if (prepared) return *prepared;
  given.refuse(name, "does not fit where: " + prepared.error().message);
  return std::nullopt;
}

std::optional<std::string> new_key(const prepared_expression& key, const client::received& record) {
  if (!key.query) return std::optional<std::string>{record.key};
  if (record.value) return expressions::bytes_of(key.of(record), "key");
  return expressions::key_of_tombstone(key.of(record), key.uses, "the key expression");
}

// A deletion becomes a row only if the expression asks for tombstones.
std::optional<std::string> new_value(const prepared_expression& value, const client::received& record) {
  if (!value.query || (!record.value && !value.uses.tests_value))
    return std::optional<std::string>{record.value};
  return expressions::bytes_of(value.of(record), "value");
}

} // namespace

record_transform read_expressions(settings& given, std::vector<std::string>& warnings) {
  const auto where = prepare_expression(given, "where", warnings),
             key = prepare_expression(given, "key", warnings),
             value = prepare_expression(given, "value", warnings);
  const auto deletions = read_deletions(given, where.query != nullptr);
  if (!where.query && !key.query && !value.query) return {};
  const auto watch = std::make_shared<field_watch>(given);
  for (const auto& [name, prepared] : {std::pair{"where", &where}, {"key", &key}, {"value", &value}}) {
    if (!prepared->query) continue;
    if (const auto watched = watch->absences.watch_fields({name, given.text(name)}); !watched)
      given.refuse(name, "is no expression: " + watched.error().message);
  }
  return [where, key, value, deletions,
          watch](const client::received& record) -> result<std::optional<key_and_value>> {
    if (record.value) watch->absences.add_record(record);
    try {
      const auto& filter = record.value ? where.query : where.for_tombstones;
      if (!filter || filter->evaluate(record))
        return std::optional{key_and_value{new_key(key, record), new_value(value, record)}};
      if (deletions && record.value && deletions->may_have_matched(record))
        return std::optional{key_and_value{new_key(key, record), std::nullopt}};
      return std::optional<key_and_value>{};
    } catch (const std::runtime_error& e) {
      return {ec::invalid_record, std::string{"an expression fails: "} + e.what()};
    }
  };
}

} // namespace pessoa::connect
