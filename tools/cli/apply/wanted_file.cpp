#include "tools/cli/apply/wanted_file.hpp"

#include "node/entry_checks.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/files/small_file.hpp"
#include "schema/files/text_decoding.hpp"
#include "schema/internal_topics.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/limits.hpp"
#include "schema/records/queue_defaults.hpp"
#include "schema/setting_units.hpp"
#include "services/program/file_keys.hpp"
#include "services/program/values.hpp"
#include "services/registry/store/rules.hpp"
#include "services/registry/store/topic_guards.hpp"
#include "tools/cli/access/access_values.hpp"
#include "tools/cli/apply/table_reader.hpp"
#include "tools/cli/command/input_file.hpp"
#include "tools/cli/queue/queue_settings.hpp"
#include "tools/cli/schema/schema_file.hpp"

#include <algorithm>
#include <filesystem>

namespace pessoa::cli::apply {

namespace {

constexpr size_t name_bytes_max = 255;

// Its line ends are part of the stored schema.
result<std::string> read_schema_file(const std::string& path) {
  PESSOA_TRY(auto raw, read_small_file(path));
  return decode_text(std::move(raw), path);
}

result<void> check_user_topic(const std::string& name) {
  PESSOA_CHECK(check_topic_name(name));
  if (!is_hidden_topic(name)) return {};
  return {ec::invalid_argument, name + " is one of Pessoa's own topics: leave it out"};
}

std::optional<int32_t> read_count(table_reader& in, const std::string& key, int64_t most) {
  const auto count = in.parsed(key, [&](const std::string& text) {
    return program::parse_integer(text, 1, most, "a number of " + key);
  });
  return count ? std::optional{static_cast<int32_t>(*count)} : std::nullopt;
}

// An empty value is the default.
result<std::string> parse_topic_setting(const std::string& key, const std::string& given, topic_config& all) {
  if (key == key_guard_setting || key == value_guard_setting)
    return {ec::invalid_config, key + " follows the subject's versions: give the subject required = true"};
  PESSOA_TRY(auto value, setting_without_unit(key, trim_setting(given)));
  if (!value.empty() || !is_setting_name(key)) PESSOA_CHECK(all.set(key, value));
  return value;
}

wanted_topic read_topic(const std::string& name, table_reader& in) {
  in.accept("", check_user_topic(name));
  wanted_topic out;
  out.partitions = read_count(in, "partitions", partitions_per_topic_max);
  out.replicas = read_count(in, "replicas", replicas_per_partition_max);
  topic_config all;
  for (const auto& [key, given] : in.settings("config"))
    if (const auto value = parse_topic_setting(key, given, all); in.accept(key, value) && !value->empty())
      out.config[key] = *value;
  if (all.has_contrary_lags())
    in.refuse("min.compaction.lag.ms",
              "min.compaction.lag.ms is above max.compaction.lag.ms: lower the first or raise the second");
  out.lines = in.lines();
  return out;
}

wanted_queue read_queue(const std::string& name, table_reader& in) {
  wanted_queue out;
  out.topics = in.texts("topics");
  for (const auto& topic : out.topics)
    in.accept("topics", check_user_topic(topic));
  for (const auto& [key, given] : in.settings("config"))
    if (const auto value = queue_setting_without_unit(key, given);
        in.accept(key, value) && in.accept(key, node::check_queue_changes({{key, *value}})))
      out.config[key] = *value;
  if (name.empty()) in.refuse("", "give the queue a name");
  out.config = with_queue_defaults(name, std::move(out.config));
  out.lines = in.lines();
  return out;
}

class file_reader {
public:
  // Without `term`, it opens no other file and reads no variable.
  file_reader(std::filesystem::path folder, const program::console* term, wanted_state& out)
      : folder_(std::move(folder)), term_(term), out_(out) {}

  void read(table_reader& top) {
    if (const auto name = top.text("name")) {
      if (name->starts_with('/') || name->size() > name_bytes_max)
        top.refuse("name",
                   joined("a name has at most ", name_bytes_max, " bytes, and does not begin with /"));
      out_.owner = *name;
      out_.is_identified = true;
    }
    top.for_each_named("topics", "topic", {"partitions", "replicas", "config"},
                       [this](const auto& name, auto& in) { out_.topics[name] = read_topic(name, in); });
    top.for_each_named("queues", "queue", {"topics", "config"},
                       [this](const auto& name, auto& in) { out_.queues[name] = read_queue(name, in); });
    top.for_each_named("users", "user",
                       {"password_file", "password_env", "no_password", "admin", "produce", "consume",
                        "groups", "transactional_ids"},
                       [this](const auto& name, auto& in) { read_user(name, in); });
    top.for_each_listed(
        "acls", "the access rule",
        {"user", "operations", "topics", "groups", "transactional_ids", "cluster", "host", "deny"},
        [this](auto& in) { read_rules(in); });
    top.for_each_listed("quotas", "the quota", {"user", "client_id", "produce", "consume", "mutations"},
                        [this](auto& in) { read_quotas(in); });
    top.for_each_named("schemas", "schema",
                       {"file", "text", "type", "references", "compatibility", "required"},
                       [this](const auto& name, auto& in) { read_subject(name, in); });
  }

private:
  [[nodiscard]] result<std::string> password_of_file(const std::string& file) const {
    PESSOA_TRY(auto text, read_text_file(folder_ / file));
    return parse_password(std::move(text), folder_ / file);
  }

  [[nodiscard]] result<std::string> password_of_variable(const std::string& name) const {
    if (term_->variable(name).empty())
      return {ec::invalid_argument,
              "the variable " + pessoa::quoted(name) + " is not set: put the password into it"};
    return parse_password(term_->variable(name), "the variable " + name);
  }

  void add_rules(table_reader& in, const std::string& key, const std::vector<access_rule>& rules) {
    for (const auto& rule : rules)
      if (in.accept(key, node::check_rule(rule))) out_.rules.emplace(rule, in.lines().of(key));
  }

  void read_user(const std::string& name, table_reader& in) {
    if (!in.accept("", node::check_user_name(name))) return;
    auto& user = out_.users[name] = {in.lines(), std::nullopt, in.flag("admin")};
    const std::array ways{in.has("password_file"), in.has("password_env"), in.flag("no_password")};
    if (std::ranges::count(ways, true) != 1)
      in.refuse("", "give exactly one of password_file, password_env and no_password = true");
    for (const auto& [key, find] : {std::pair{"password_file", &file_reader::password_of_file},
                                    {"password_env", &file_reader::password_of_variable}})
      if (const auto origin = in.text(key); origin && term_ != nullptr)
        if (const auto password = (this->*find)(*origin); in.accept(key, password)) user.password = *password;
    for (const auto& [key, patterns] : {std::pair{"produce", &user_grants::produce},
                                        {"consume", &user_grants::consume},
                                        {"groups", &user_grants::groups},
                                        {"transactional_ids", &user_grants::transactional_ids}}) {
      user_grants grants;
      grants.*patterns = in.texts(key);
      add_rules(in, key, granted_rules(name, grants));
    }
  }

  void read_rules(table_reader& in) {
    rule_set set{.user = in.text("user").value_or(""),
                 .host = in.text("host").value_or("*"),
                 .topics = in.texts("topics"),
                 .groups = in.texts("groups"),
                 .transactional_ids = in.texts("transactional_ids"),
                 .cluster = in.flag("cluster"),
                 .deny = in.flag("deny")};
    const auto operations = in.texts("operations");
    if (set.user.empty() || operations.empty() || set.rules().empty())
      return in.refuse(
          "", "give user, operations, and one of topics, groups, transactional_ids and cluster = true");
    for (const auto& text : operations)
      if (const auto operation = parse_operation(text); in.accept("operations", operation)) {
        set.operation = *operation;
        add_rules(in, "", set.rules());
      }
  }

  void read_quotas(table_reader& in) {
    const auto entity = [&in](const std::string& key) {
      auto name = in.text(key);
      if (name == "*") name->clear();
      return name;
    };
    const auto user = entity("user"), client_id = entity("client_id");
    if ((!user && !client_id) || !(in.has("produce") || in.has("consume") || in.has("mutations")))
      return in.refuse("", "give user or client_id, and one of produce, consume and mutations");
    const auto add = [&](const std::string& key, quota_kind kind, const auto& parse) {
      const quota_key whose{user, client_id, kind};
      const auto rate = in.parsed(key, parse);
      if (!rate || !in.accept(key, node::check_quota({whose, *rate}))) return;
      const auto [entry, is_new] = out_.quotas.emplace(whose, wanted_quota{in.lines().of(key), *rate});
      if (!is_new) in.refuse(key, joined("line ", entry->second.line, " sets it already"));
    };
    add("produce", quota_kind::produce_bytes, parse_byte_rate);
    add("consume", quota_kind::consume_bytes, parse_byte_rate);
    add("mutations", quota_kind::mutations, program::parse_rate);
  }

  void read_schema(table_reader& in, registry::schema_text& schema) {
    const auto file = in.text("file");
    schema.text = in.text("text").value_or("");
    if (in.has("file") == in.has("text")) return in.refuse("", "give either file or text");
    if (file && term_ != nullptr)
      if (const auto text = read_schema_file(folder_ / *file); in.accept("file", text)) schema.text = *text;
    const auto format =
        in.has("type") ? in.parsed("type", parse_schema_type) : format_of_extension(file.value_or(""));
    if (!format && !in.has("type")) in.refuse("", R"(give its type: "avro", "protobuf" or "json")");
    schema.format = format.value_or(schema.format);
    schema.text = normalize_schema_text(schema.format, std::move(schema.text));
    for (const auto& text : in.texts("references"))
      if (const auto reference = parse_reference(text); in.accept("references", reference))
        schema.references.push_back(*reference);
  }

  void read_subject(const std::string& name, table_reader& in) {
    if (const auto valid = registry::check_subject_name(name); !valid) in.refuse("", valid.error().message);
    auto& subject = out_.subjects[name] = {in.lines()};
    read_schema(in, subject.schema);
    if (const auto level = in.text("compatibility")) {
      subject.level = registry::parse_compatibility(*level);
      if (!subject.level)
        in.refuse("compatibility", joined(pessoa::quoted(*level), " is not one of ", level_names));
    }
    subject.required = in.flag("required");
    if (subject.required && !registry::guarded_part::of_subject(name))
      in.refuse("required", "only a subject named TOPIC-value or TOPIC-key can be required");
  }

  const std::filesystem::path folder_;
  const program::console* term_;
  wanted_state& out_;
};

void read_tables(const toml::table& table, const std::filesystem::path& folder, const program::console* term,
                 wanted_file& into) {
  table_reader::key_list keys{program::keys_of_apply.begin(), program::keys_of_apply.end()};
  keys.insert(keys.end(), program::keys_of_run.begin(), program::keys_of_run.end());
  table_reader top{table, "the file", keys, into.mistakes};
  into.bootstrap = top.text("bootstrap");
  file_reader{folder, term, into.wanted}.read(top);
}

bool is_own_path(const std::string& path) {
  std::error_code unknown;
  return path != "/dev/stdin" && !path.starts_with("/dev/fd/") && !path.starts_with("/proc/")
         && std::filesystem::is_regular_file(path, unknown);
}

} // namespace

result<wanted_file> read_wanted_file(const std::string& path, const program::console& term) {
  PESSOA_TRY(const auto text, read_file_or_input(term, path, settings_bytes_max));
  PESSOA_TRY(const auto table, parse_toml(with_line_feeds(text), path == "-" ? "stdin" : path));
  wanted_file out;
  out.is_empty = table.empty();
  // Links are not followed: those in a mounted ConfigMap lead elsewhere after each update.
  std::error_code unknown;
  auto& wanted = out.wanted;
  wanted.path = std::filesystem::absolute(path == "-" ? "/dev/stdin" : path, unknown).lexically_normal();
  wanted.owner = wanted.path;
  wanted.is_identified = is_own_path(wanted.path);
  const auto folder =
      wanted.is_identified ? std::filesystem::path{path}.parent_path() : std::filesystem::path{};
  read_tables(table, folder, &term, out);
  if (std::ranges::any_of(program::keys_of_run,
                          [&](auto key) { return key != "bootstrap" && table.contains(key); }))
    out.text_with_parts = text;
  return out;
}

wanted_file outline_wanted_file(const toml::table& table) {
  wanted_file out;
  read_tables(table, {}, nullptr, out);
  return out;
}

std::vector<std::string> mistakes_as_text(const std::string& file, mistake_list mistakes) {
  std::ranges::stable_sort(mistakes, {}, &mistake::line);
  std::vector<std::string> out;
  for (const auto& each : mistakes) {
    auto text = joined(file, each.line > 0 ? joined(" line ", each.line) : "", ": ", each.text);
    if (out.empty() || out.back() != text) out.push_back(std::move(text));
  }
  return out;
}

} // namespace pessoa::cli::apply
