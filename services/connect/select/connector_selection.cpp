#include "services/connect/select/connector_selection.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/utf8.hpp"
#include "services/connect/select/topic_selection.hpp"
#include "services/schemas/topic_columns.hpp"
#include "services/sql/planner/read_columns.hpp"

#include <algorithm>
#include <atomic>

namespace pessoa::connect {

namespace {

using reading = sql::source_syntax::reading;

constexpr size_t previewed_records_max = 1000, shown_results_max = 3, shown_characters_max = 200;

std::string shown_part(const std::optional<std::string>& bytes) {
  if (!bytes) return "null";
  const auto start = first_characters(*bytes, shown_characters_max);
  return std::string{start} + (start.size() < bytes->size() ? "..." : "");
}

using schema_names = std::set<pessoa::registry::schema_name>;

schema_names find_other_schemas(const std::deque<client::records>& read, const schema_names& met) {
  schema_names out;
  pessoa::registry::schema_name name;
  for (const auto& slice : read)
    for (const auto& record : slice)
      if (read_schema_name(pessoa::registry::record_part::of(record, false), name) && !met.contains(name))
        out.insert(name);
  return out;
}

class connector_selection final : public record_selection {
public:
  connector_selection(selection_rules rules, client::cluster cluster,
                      std::shared_ptr<record_conversion> conversion)
      : rules_(std::move(rules)), cluster_(std::move(cluster)), conversion_(std::move(conversion)) {}

  void keep_former_results() override { keeps_former_results_ = true; }

  result<void> open_input(const client::topic_info& info, bool deletes) override {
    PESSOA_TRY(auto* topic, open(info.name, info.id, client::is_compacted(info)));
    PESSOA_CHECK(follow_input(info.name, {}));
    const auto& statement = topic->records.statement();
    topic->deletes_unmatched = deletes && topic->is_table;
    if (!statement.filters || statement.read_as == reading::changes || topic->deletes_unmatched) return {};
    const auto quoted_name = '"' + info.name + '"';
    if (topic->is_table)
      return blocked(joined("the destination only appends, so it would not learn that a row of ", info.name,
                            " has stopped matching WHERE"),
                     joined("to append each version that matches, and no deletions, write FROM changes(",
                            quoted_name,
                            "); to get deletions too, filter in a view, and let the sink read its output"));
    if (!deletes || !rules_.updates_rows) return {};
    return blocked(
        joined("topic ", info.name,
               " is not compacted, so a record that fails WHERE would leave an earlier row with its key"),
        joined("write FROM latest(", quoted_name, ") if it should delete that row, or FROM changes(",
               quoted_name, ") if neither it nor a tombstone should"));
  }

  // A writer publishes a description, or registers a schema, before the records that need it.
  result<void> follow_input(const std::string& name, const std::deque<client::records>& read) override {
    auto& topic = topics_.at(name);
    PESSOA_TRY(const auto info, cluster_.topic(name));
    std::shared_ptr<pessoa::registry::schema_source> schemas;
    if (conversion_) {
      PESSOA_TRY(schemas, conversion_->schemas_of_values());
    }
    auto unmet = schemas ? find_other_schemas(read, topic.met_schemas) : schema_names{};
    if (topic.columns_digest == info.columns_digest && unmet.empty()) return {};
    auto found = schemas::find_topic_columns(cluster_, name, schemas.get());
    if (!found && !pessoa::registry::is_outage(found.error()))
      return blocked(found.error().message, found.error().hint);
    if (!found)
      return unavailable(
          joined("the description of topic ", name, " cannot be read: ", found.error().message));
    if (*found) (*found)->description.has_envelope = false; // the conversion has unwrapped the records
    PESSOA_CHECK(
        take_description(name, *found ? std::optional{std::move((*found)->description)} : std::nullopt));
    topic.columns_digest = info.columns_digest;
    topic.met_schemas.merge(unmet);
    return {};
  }

  result<void> open_outputs(const source_batch& batch, bool has_tables,
                            topic_descriptions& changed) override {
    for (const auto& wanted : batch.topics) {
      if (topics_.contains(wanted.name)) continue;
      client::topic_info created{wanted.name};
      created.config = wanted.config;
      PESSOA_CHECK(open_output(created, has_tables));
    }
    for (const auto& each : batch.records)
      if (!topics_.contains(each.topic)) PESSOA_CHECK(open_output({each.topic}, has_tables));
    for (auto& [name, described] : changed) {
      if (!topics_.contains(name)) PESSOA_CHECK(open_output({name}, has_tables));
      PESSOA_TRY(auto rows, types::decode_description(described.json));
      PESSOA_CHECK(take_description(name, std::move(rows)));
      const auto results = describe_selected(topics_.at(name).records.statement());
      described.json = results ? types::encode_description(*results) : "";
    }
    for (const auto& [name, topic] : topics_)
      PESSOA_CHECK(check_results(topic.records.statement()));
    return {};
  }

  result<std::optional<key_and_value>> apply(const client::received& record) override {
    auto& topic = topics_.at(std::string{record.topic});
    return topic.records.apply(record, topic.deletes_unmatched);
  }

  std::optional<key_and_value> deletion_of_bad(const client::received& record) override {
    auto& topic = topics_.at(std::string{record.topic});
    return topic.deletes_unmatched ? topic.records.deletion_of_bad(record) : std::nullopt;
  }

  result<bool> check_names(const std::string& name, bool was_checked) override {
    auto& topic = topics_.at(name);
    PESSOA_CHECK(refuse_misspelling(name, topic, was_checked));
    warn(topic.records.take_warnings());
    return topic.records.has_read_values();
  }

  result<void> preview_input(const client::topic_info& info, bool was_checked, notes& shown) override {
    PESSOA_TRY(auto* topic, open(info.name, info.id, client::is_compacted(info)));
    PESSOA_CHECK(follow_input(info.name, {}));
    preview tried;
    std::optional<client::scan> scan;
    PESSOA_CHECK(read_while(
        info.name, scan, [&] { return tried.records < previewed_records_max; },
        [&](const client::received& record) { tried.add(record, topic->records.apply(record, false)); }));
    PESSOA_CHECK(refuse_misspelling(info.name, *topic, was_checked));
    shown.push_back(joined("select passes ", tried.passed, " of the first ", tried.records,
                           " records of topic ", info.name,
                           tried.bad > 0 ? joined(", and finds ", tried.bad, " bad") : ""));
    for (const auto& list : {tried.lines, topic->records.take_warnings()})
      shown.insert(shown.end(), list.begin(), list.end());
    return {};
  }

  result<void> check_output(const std::string& topic, bool has_tables) override {
    return open_output({topic}, has_tables);
  }

private:
  struct open_topic {
    explicit open_topic(select_statement statement) : records(std::move(statement)) {}
    topic_selection records;
    std::string id; // empty for a source, whose records are not in the topic yet
    bool is_table = false, deletes_unmatched = false;
    std::optional<client::scan> ahead; // kept while a name is missing, so that a retry reads only new records
    std::set<std::string> read_columns; // see sql::read_columns::to_record
    // -- of a sink, when it last looked for the description ---
    std::optional<uint64_t> columns_digest;
    schema_names met_schemas;
  };

  struct preview {
    size_t records = 0, passed = 0, bad = 0;
    notes lines;

    void add(const client::received& record, const result<std::optional<key_and_value>>& outcome) {
      ++records;
      const auto origin = joined("partition ", record.partition, ", offset ", record.offset);
      if (!outcome && ++bad == 1) lines.push_back(origin + " is a bad record: " + outcome.error().message);
      if (outcome && *outcome && ++passed <= shown_results_max)
        lines.push_back(joined(origin, " gives the key ", shown_part((*outcome)->key), " and the value ",
                               shown_part((*outcome)->value)));
    }
  };

  [[nodiscard]] result<void> check_results(const select_statement& of) const {
    if (!keeps_former_results_ || !of.since_former_release) return {};
    return blocked("the connector began before release 0.7, and the results of its select would change: "
                       + of.since_former_release->cause,
                   of.since_former_release->remedy);
  }

  // The connector's log is standard error.
  void warn(const notes& warnings) {
    for (const auto& each : warnings)
      if (warned_.insert(each).second) print_to_stderr(joined(rules_.connector, ": warning: ", each));
  }

  result<open_topic*> open(const std::string& name, const std::string& id, bool is_compacted) {
    auto at = topics_.find(name);
    if (at == topics_.end() || at->second.id != id) {
      const auto text = rules_.texts.find(rules_.texts.contains("") ? "" : name);
      if (text == rules_.texts.end())
        return blocked("select has no statement for topic " + name, remedy_for_unselected(name));
      PESSOA_TRY(auto statement, compile_select(text->second, rules_.zone, name));
      topics_.erase(name);
      at = topics_.try_emplace(name, std::move(statement)).first;
    }
    auto& topic = at->second;
    const auto& statement = topic.records.statement();
    topic.id = id;
    topic.is_table = statement.read_as == reading::by_topic
                         ? is_compacted || (rules_.identifies_by_key && statement.key_reads_only_key)
                         : statement.read_as == reading::latest;
    if (!topic.is_table || statement.key_reads_only_key) return &topic;
    topics_.erase(at);
    return blocked("select computes the key from more than _key, so a changed or deleted row of the table "
                       + name + " would stay under its former key",
                   "compute it from _key alone, as in _key.id AS _key; for another key, write a continuous "
                   "query with GROUP BY; a sink that only appends can read FROM changes(topic)");
  }

  // A failure leaves the former description, so that each retry fails likewise.
  result<void> take_description(const std::string& name, std::optional<types::record_description> now) {
    auto& topic = topics_.at(name);
    const auto& before = topic.records.statement().values->sources.front().description;
    if (before ? now == *before : !now) {
      warn(topic.records.statement().values->warnings);
      return check_results(topic.records.statement());
    }
    auto statement =
        compile_select(rules_.texts.at(rules_.texts.contains("") ? "" : name), rules_.zone, name,
                       now ? std::make_shared<const types::record_description>(std::move(*now)) : nullptr);
    if (!statement)
      return blocked(joined("select does not fit the description of topic ", name, ", at its ",
                            statement.error().message),
                     statement.error().hint + "; then restart the worker");
    PESSOA_CHECK(check_results(*statement));
    std::set<std::string> read;
    for (const auto& plan : {statement->values, statement->key}) {
      if (!plan) continue;
      auto columns = sql::compare_read_columns(*plan, topic.read_columns);
      if (!columns.lost.empty()) {
        const auto& lost = *columns.lost.begin()->second.begin();
        return blocked(joined("select reads ", lost, ", which topic ", name, " no longer has"),
                       joined("if it was renamed, write coalesce(NEW_NAME, ", lost,
                              "); if it was dropped, take it out; then restart the worker"));
      }
      if (!columns.uncertain_topics.empty())
        warn({joined("topic ", name,
                     " no longer describes all columns that select reads, so it guesses their types")});
      read.merge(columns.to_record);
    }
    warn(statement->values->warnings);
    topic.read_columns = std::move(read);
    topic.ahead.reset();
    topic.records.replace(std::move(*statement));
    return {};
  }

  // `created`: as the source would create the topic, if it is missing.
  result<void> open_output(const client::topic_info& created, bool has_tables) {
    const auto found = cluster_.topic(created.name);
    if (!found && found.error().code != ec::unknown_topic) return found.error();
    PESSOA_TRY(auto* topic,
               open(created.name, "", has_tables || client::is_compacted(found ? *found : created)));
    topic->deletes_unmatched = topic->is_table;
    return {};
  }

  // From where `scan` stands to the topic's present end. It visits decoded records, and skips those that do not decode.
  result<void> read_while(const std::string& name, std::optional<client::scan>& scan,
                          const std::function<bool()>& wants_more,
                          const std::function<void(const client::received&)>& visit) {
    PESSOA_TRY(const auto info, cluster_.topic(name));
    std::vector<client::topic_partition> partitions;
    for (const auto& each : info.partitions)
      partitions.push_back({name, each.index});
    if (!scan) {
      PESSOA_TRY(scan, client::scan::open(cluster_, {.deleted = client::on_deleted::skip}));
    }
    PESSOA_CHECK(scan->add_to_end(partitions, client::on_open_transaction::stop));
    while (!scan->is_done()) {
      PESSOA_TRY(const auto records, scan->next());
      for (const auto& record : records) {
        if (!wants_more()) return {};
        PESSOA_CHECK(visit_decoded(record, visit));
      }
    }
    return {};
  }

  result<void> visit_decoded(client::received record,
                             const std::function<void(const client::received&)>& visit) {
    result<key_and_value> decoded = key_and_value{};
    if (conversion_) {
      decoded = conversion_->decode(record);
      if (!decoded) return decoded.error().code == ec::invalid_record ? result<void>{} : decoded.error();
      record.key = decoded->key;
      record.value = decoded->value;
    }
    visit(record);
    return {};
  }

  // As in a query that ends, the name is right if any record of the topic has it.
  result<void> refuse_misspelling(const std::string& name, open_topic& topic, bool was_checked) {
    auto& records = topic.records;
    const auto find = [&] { return records.find_misspelling(!was_checked); };
    if (!find()) return {};
    if (!topic.id.empty()) {
      const auto read = read_while(
          name, topic.ahead, [&] { return find().has_value(); },
          [&](const client::received& record) { records.look_at(record); });
      if (!read || !find()) topic.ahead.reset();
      PESSOA_CHECK(read);
    }
    const auto wrong = find();
    if (!wrong) return {};
    const bool is_unknown = wrong->found.empty();
    return blocked(joined("select reads ", wrong->written, ", which no record ",
                          topic.id.empty() ? "for" : "of", " topic ", name, " has",
                          topic.id.empty() ? " so far" : "",
                          is_unknown ? wrong->others : ", but some have " + wrong->found),
                   joined(is_unknown ? "correct the name" : "write " + wrong->found,
                          "; or, if the absent field is meant, write coalesce(", wrong->written,
                          ", NULL) or also test it with IS NULL; then restart the worker"));
  }

  selection_rules rules_;
  client::cluster cluster_;
  std::shared_ptr<record_conversion> conversion_;
  std::map<std::string, open_topic> topics_;
  std::set<std::string> warned_;
  std::atomic<bool> keeps_former_results_ = false; // the worker's thread sets it
};

} // namespace

std::shared_ptr<record_selection> make_connector_selection(selection_rules rules, client::cluster cluster,
                                                           std::shared_ptr<record_conversion> conversion) {
  return std::make_shared<connector_selection>(std::move(rules), std::move(cluster), std::move(conversion));
}

std::string remedy_for_unselected(const std::string& topic) {
  return "make select a list, and add 'SELECT * FROM \"" + topic + "\"' to copy that topic unchanged";
}

} // namespace pessoa::connect
