// pessoa get TOPIC KEY...: the newest record of each key, or its history.
#include "client/scan.hpp"
#include "pessoa/keyed_topic.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/topic_config.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "services/schemas/record_schemas.hpp"
#include "services/schemas/text_encoder.hpp"
#include "services/schemas/topic_columns.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/records/consume_printer.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

struct get_options {
  program::connection_options connection;
  std::string topic;
  std::vector<std::string> keys;
  std::vector<std::pair<std::string, std::string>> fields;
  std::optional<int64_t> from;
  std::optional<formats::record_printer> format;
  std::optional<std::string> null_text;
  schemas::schema_flags schemas;
  bool all = false, encodes_keys = false, as_json = false;
};

// A value that is JSON stays as it is typed; any other text is a string.
std::string key_of_fields(const std::vector<std::pair<std::string, std::string>>& fields) {
  std::vector<std::string> members;
  members.reserve(fields.size());
  for (const auto& [name, value] : fields)
    members.push_back(program::print(program::json(name)) + ':'
                      + (json_io::is_valid(value) ? value : program::print(program::json(value))));
  return '{' + program::join(members, ",") + '}';
}

// In the order of the topic's described key, if it has one.
std::string key_of_fields(const client::cluster& cluster, const get_options& o) {
  auto fields = o.fields;
  if (const auto found = schemas::find_topic_columns(cluster, o.topic, nullptr);
      found && *found && (*found)->description.key) {
    const auto& members = *(*found)->description.key;
    std::ranges::stable_sort(fields, {}, [&members](const auto& field) {
      return std::ranges::find(members, field.first, &types::key_member::name);
    });
  }
  return key_of_fields(fields);
}

std::string list_keys(std::vector<std::string> keys) {
  constexpr size_t listed_max = 20;
  const auto count = keys.size();
  keys.resize(std::min(count, listed_max));
  return program::join(keys, ", ") + (count > listed_max ? joined(" and ", count - listed_max, " more") : "");
}

// That of one of the first records; empty if none was found soon.
std::string sample_key(const client::cluster& cluster, const std::string& topic) {
  constexpr int polls_max = 5;
  constexpr size_t partitions_max = 64;
  const auto info = cluster.topic(topic);
  auto reader = client::scan::open(cluster, {.deleted = client::on_deleted::skip, .settings = {}});
  if (!info || !reader) return {};
  for (size_t i = 0; i < std::min(info->partitions.size(), partitions_max); ++i) {
    const client::topic_partition at{topic, info->partitions[i].index};
    const auto range = reader->source().offsets(at);
    if (!range || range->start == range->end) continue;
    for (int polls = reader->add({{at, *range}}) ? 0 : polls_max; polls < polls_max && !reader->is_done();
         ++polls)
      if (const auto records = reader->poll(std::chrono::milliseconds{100}); records && !records->empty())
        return std::string{(*records)[0].key.value_or("")};
    break;
  }
  return {};
}

std::string advise_on_key(const client::cluster& cluster, const get_options& o) {
  const auto sample = sample_key(cluster, o.topic);
  if (sample.empty()) return {};
  if (registry::framed_id(sample))
    return o.encodes_keys ? "" : "the topic's keys begin with a schema id: give --encode-keys";
  return joined("the topic's keys look like ", pessoa::quoted(sample),
                sample.starts_with('{') ? "; --field NAME=VALUE builds such a key, in the order given" : "");
}

class key_printer {
public:
  key_printer(program::console& term, const get_options& o, const schemas::decoding_setup& decoding)
      : term_(term), o_(o), options_{.format = {.printer = o.format.value_or(default_format(o))},
                                     .null_text = o.null_text},
        printer_(term, options_, decoding) {}

  client::result<void> print_record(const std::string& key, const client::keyed_record& found) {
    client::received record{o_.topic, found.partition, found.offset, found.timestamp_ms, key, found.value,
                            {}};
    for (const auto& header : found.headers)
      record.headers.push_back({header.key, header.value});
    printer_.await(record, [] { return true; });
    std::string text;
    PESSOA_CHECK(printer_.append(text, record));
    term_.write(text);
    return {};
  }

  // Returns whether the key has any record.
  client::result<bool> print_history(const client::keyed_topic& topic, const std::string& key) {
    bool has_any = false, has_warned = false;
    for (client::history_page page{.next = o_.from.value_or(0), .has_more = true}; page.has_more;) {
      PESSOA_TRY(page, topic.history(key, page.next));
      if (page.may_lack_records && !std::exchange(has_warned, true))
        term_.warn("retention, a deletion, compaction or a loss may have removed records of this key");
      for (const auto& record : page.records)
        PESSOA_CHECK(print_record(key, record));
      has_any = has_any || !page.records.empty();
    }
    return has_any;
  }

private:
  static formats::record_printer default_format(const get_options& o) {
    return formats::record_printer::parse(o.as_json           ? "json"
                                          : o.keys.size() > 1 ? R"(%k\t%v\n)"
                                          : o.all             ? R"(%o\t%v\n)"
                                                              : R"(%v\n)")
        .value();
  }

  program::console& term_;
  const get_options& o_;
  const print_options options_;
  consume_printer printer_;
};

// Returns the keys that have no record, as they were typed.
client::result<std::vector<std::string>> print_keys(program::console& term, const client::cluster& cluster,
                                                    const get_options& o) {
  PESSOA_TRY(const auto topic, client::keyed_topic::open(cluster, o.topic));
  PESSOA_TRY(const auto schemas, schemas::open_record_schemas(o.schemas, cluster, term, o.topic));
  auto keys = o.keys;
  for (size_t i = 0; schemas.encoders.keys && i < keys.size(); ++i)
    PESSOA_CHECK(schemas::encode_key(*schemas.encoders.keys, o.keys[i], keys[i]));
  key_printer printer{term, o, schemas.decoding};
  PESSOA_TRY(const auto newest, topic.get_many(o.all ? std::vector<std::string>{} : keys));
  std::vector<std::string> missing;
  for (size_t i = 0; i < keys.size(); ++i) {
    bool is_found = !o.all && newest[i];
    if (is_found) PESSOA_CHECK(printer.print_record(keys[i], *newest[i]));
    if (o.all) {
      PESSOA_TRY(is_found, printer.print_history(topic, keys[i]));
    }
    if (!is_found) missing.push_back(pessoa::quoted(o.keys[i]));
  }
  return missing;
}

int get_keys(program::console& term, get_options o) {
  const auto refuse = [&term](std::string_view why) { return term.usage(why, "pessoa get"); };
  if (o.keys.empty() == o.fields.empty())
    return refuse("give one or more keys, or the fields of one with --field");
  if (o.from && !o.all) return refuse("--from needs --all");
  if (o.as_json && o.format && !o.format->json()) return refuse("--output json prints JSON: leave -f out");
  if (o.null_text && (o.as_json || (o.format && o.format->json())))
    return refuse("-Z cannot be used with JSON, which prints null");
  if (o.encodes_keys) o.schemas.encode.keys = "";
  if (const auto why = o.schemas.find_contradiction()) return refuse(*why);
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  if (!o.fields.empty()) o.keys.push_back(key_of_fields(*cluster, o));
  const auto missing = print_keys(term, *cluster, o);
  term.flush();
  if (!missing) return program::fail(term, missing.error());
  if (missing->empty()) return program::exit_ok;
  if (o.from > 0)
    return term.refuse(program::exit_not_found,
                       joined("topic ", o.topic, " has no record with the key ", list_keys(*missing),
                              " from offset ", *o.from, " on"),
                       "lower --from");
  return term.refuse(program::exit_not_found,
                     joined("topic ", o.topic, " has no record with the key ", list_keys(*missing)),
                     advise_on_key(*cluster, o));
}

} // namespace

void add_get(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand("get", "Print the newest record of a key");
  app.footer("The topic needs index.keys=true. The exit status is 4 if a key has no record, or is deleted.\n"
             "Formats are those of 'pessoa consume'. Example: pessoa get accounts ana -f '%o %v\\n'");
  auto o = std::make_shared<get_options>();
  add_topic_name(app, o->topic);
  app.add_words("KEY", o->keys, "One or more keys");
  app.add_each_taken(
      "--field",
      [o](const std::string& text) -> result<void> {
        PESSOA_TRY(auto field, program::parse_pair(text, "a field"));
        o->fields.push_back(std::move(field));
        return {};
      },
      R"(NAME=VALUE of a key that is a JSON object, such as id=1 for {"id":1}; may be repeated)");
  app.add_flag("--encode-keys", o->encodes_keys,
               "Encode the keys with the latest schema of the subject TOPIC-key");
  app.add_flag("--all", o->all, R"(Print all records of the key, oldest first ('%o\t%v\n'))");
  app.add_parsed(
      "--from", o->from,
      [](const std::string& text) { return program::parse_integer(text, 0, INT64_MAX, "an offset"); },
      "With --all: from this offset on");
  app.add_parsed(
      "-f,--format", o->format, [](const std::string& text) { return formats::record_printer::parse(text); },
      R"(How to print a record, or json ('%v\n'))");
  app.add_text("-Z,--null", o->null_text, "Print this text for the values of tombstones");
  schemas::add_decode_option(app, o->schemas.decode);
  schemas::add_registry_options(app, o->schemas.registry);
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return get_keys(term, *o); }; });
}

} // namespace pessoa::cli
