#include "services/connect/connectors/schema_conversion.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/http/http_client.hpp"
#include "services/formats/json_members.hpp"
#include "services/registry/formats/schema_columns.hpp"
#include "services/schemas/remote_registry.hpp"
#include "services/schemas/schema_options.hpp"
#include "services/schemas/text_encoder.hpp"

#include <cstdio>

namespace pessoa::connect {

namespace {

// The setting, if it is true or false.
const bool* find_flag(settings& given, const std::string& key) {
  return given.has(key) ? std::get_if<bool>(&given.entries().at(key).value) : nullptr;
}

bool is_text_setting(settings& given, const std::string& key) {
  return given.has(key) && std::holds_alternative<std::string>(given.entries().at(key).value);
}

// None: off. Empty: the topic's own subject.
std::optional<std::string> read_subject(settings& given, const std::string& key) {
  if (is_text_setting(given, key)) return given.text(key);
  const auto* flag = find_flag(given, key);
  if (given.has(key) && flag == nullptr) given.refuse(key, "must be true, or the name of a subject");
  return flag != nullptr && *flag ? std::optional{std::string{}} : std::nullopt;
}

struct other_registry {
  schemas::remote_registry where;
  std::optional<secret> password;
};

std::optional<other_registry> read_other_registry(settings& given) {
  if (given.has("registry")) given.refuse("registry", R"(must be a table, such as { url = "https://HOST" })");
  if (given.keys_in("registry").empty()) return std::nullopt;
  other_registry out{{.url = given.text("registry.url"),
                      .user = given.text("registry.user", ""),
                      .ca_file = given.path("registry.ca_file")},
                     given.secret("registry.password")};
  if (const auto valid = check_url(out.where.url); !valid)
    given.refuse("registry.url", valid.error().message);
  if (const auto made = schemas::make_remote_source(out.where); !made)
    given.refuse("registry.url", "is wrong: " + made.error().message);
  if (out.password) given.require("registry.user");
  if (given.has("registry.user")) given.require("registry.password");
  return out;
}

result<std::shared_ptr<pessoa::registry::schema_source>>
open_registry(const std::optional<other_registry>& other, const client::cluster& cluster) {
  if (!other) return pessoa::registry::make_store_source(cluster, remedy_wording::connector);
  auto where = other->where;
  if (other->password) {
    PESSOA_TRY(where.password, other->password->reveal());
  }
  PESSOA_TRY(auto remote, schemas::make_remote_source(where));
  return pessoa::registry::make_checked_source(std::move(remote), cluster, remedy_wording::connector);
}

struct conversion_settings {
  record_parts decoded;
  std::optional<std::string> key_subject, value_subject;
  std::string message;
  std::optional<other_registry> other;
  std::string connector;
  bool has_literal_times = false, describes_writers = false;
};

class schema_conversion final : public record_conversion {
public:
  schema_conversion(conversion_settings of, client::cluster cluster)
      : of_(std::move(of)), cluster_(std::move(cluster)) {}

  result<input_form> open_input(const client::topic_info& /*topic*/) override {
    return input_form{.is_converted = true};
  }

  result<key_and_value> decode(const client::received& record) override {
    PESSOA_TRY(auto key, decode_part(record, true));
    PESSOA_TRY(auto value, decode_part(record, false));
    // Destinations take a key for a name, such as a document's id.
    if (key && key->starts_with('"') && key != record.key) key = formats::json_text(*key);
    const bool is_described = of_.describes_writers && value != record.value;
    PESSOA_TRY(const auto* writer,
               is_described ? describe_writer(record) : result<const types::record_description*>{nullptr});
    return key_and_value{std::move(key), std::move(value), writer};
  }

  // Records name their schemas by id, so a missing subject proves no fault.
  result<notes> check_input(const std::string& topic) override {
    if (of_.decoded.is_optional) return notes{};
    PESSOA_CHECK(open());
    const auto subject = topic + (of_.decoded.values ? "-value" : "-key");
    const auto found = source_->latest(subject);
    if (found) return notes{};
    if (found.error().code == ec::not_found)
      return notes{joined("there is no subject ", subject, "; a record whose schema id is unknown is bad")};
    return pessoa::registry::is_bad_record(found.error()) ? blocked(found.error().message, found.error().hint)
                                                          : unreadable(found.error());
  }

  result<std::shared_ptr<pessoa::registry::schema_source>> schemas_of_values() override {
    if (!of_.decoded.values) return std::shared_ptr<pessoa::registry::schema_source>{};
    PESSOA_CHECK(open());
    return source_;
  }

  result<int32_t> prepare_output(const std::string& topic) override {
    PESSOA_TRY(const auto* by, encoders_of(topic));
    return by->keys ? by->keys->id() : 0;
  }

  result<std::optional<std::string>> encode_key(const source_record& written) override {
    PESSOA_TRY(const auto* by, encoders_of(written.topic));
    if (!written_topics_.contains(written.topic)) {
      PESSOA_CHECK(open());
      if (const auto done = schemas::prepare_writing(*by, *source_, written.topic); !done)
        return unreadable(done.error());
      written_topics_.insert(written.topic);
    }
    return encode_part(written.record.key, by->keys, true);
  }

  result<std::optional<std::string>> encode_value(const source_record& written) override {
    PESSOA_TRY(const auto* by, encoders_of(written.topic));
    return encode_part(written.record.value, by->values, false);
  }

private:
  using optional_encoder = std::optional<pessoa::registry::record_encoder>;
  using encoders = schemas::topic_encoders;

  result<void> open() {
    if (source_) return {};
    PESSOA_TRY(source_, open_registry(of_.other, cluster_));
    decoder_ = std::make_unique<pessoa::registry::record_decoder>(source_);
    return {};
  }

  // The next attempt reads the password again.
  error unreadable(const error& why) {
    if (why.code == ec::wrong_cluster) return blocked(why.message, why.hint);
    if (of_.other) source_.reset();
    const auto message = "the schemas cannot be read: " + why.message;
    if (pessoa::registry::is_outage(why)) return unavailable(message);
    return blocked(message, of_.other ? "check the connector's setting registry" : why.hint);
  }

  // A number in big-endian bytes begins as a key with a schema id does.
  result<bool> has_key_subject(std::string_view topic) {
    auto known = key_subjects_.find(topic);
    if (known != key_subjects_.end()) return known->second;
    const auto found = source_->latest(joined(topic, "-key"));
    if (!found && pessoa::registry::is_outage(found.error())) return unreadable(found.error());
    return key_subjects_.emplace(topic, found.ok()).first->second;
  }

  result<std::optional<std::string>> decode_part(const client::received& record, bool is_key) {
    const auto& bytes = is_key ? record.key : record.value;
    if (!bytes || !(is_key ? of_.decoded.keys : of_.decoded.values)) return std::optional<std::string>{bytes};
    PESSOA_CHECK(open());
    if (is_key && of_.decoded.is_optional && bytes->starts_with('\0')) {
      PESSOA_TRY(const bool has_schema, has_key_subject(record.topic));
      if (!has_schema) return std::optional<std::string>{bytes};
    }
    std::string json;
    const auto decoded = decoder_->decode(pessoa::registry::record_part::of(record, is_key), json);
    if (decoded) return std::optional{*decoded ? std::move(json) : std::string{*bytes}};
    if (!pessoa::registry::is_bad_record(decoded.error())) return unreadable(decoded.error());
    if (of_.decoded.is_optional) return std::optional<std::string>{bytes};
    return {ec::invalid_record,
            joined("its ", is_key ? "key" : "value", " cannot be decoded: ", decoded.error().message)};
  }

  // Requires: the value has been decoded.
  result<const types::record_description*> describe_writer(const client::received& record) {
    pessoa::registry::schema_name name;
    read_schema_name(pessoa::registry::record_part::of(record, false), name);
    auto known = writers_.find(name);
    if (known == writers_.end()) {
      const auto found = source_->find(name);
      if (!found) return unreadable(found.error());
      known = writers_.emplace(name, describe_columns(*found->schema)).first;
    }
    return known->second ? &*known->second : nullptr;
  }

  result<optional_encoder> make_encoder(const std::optional<std::string>& chosen, const std::string& usual,
                                        const std::string& message) {
    if (!chosen) return optional_encoder{};
    const auto& subject = chosen->empty() ? usual : *chosen;
    PESSOA_CHECK(open());
    auto made = pessoa::registry::record_encoder::make(*source_, subject, message, of_.has_literal_times,
                                                       remedy_wording::connector);
    if (made) return optional_encoder{std::move(*made)};
    const auto& why = made.error();
    if (why.code == ec::not_found)
      return blocked("there is no subject " + pessoa::quoted(subject, 300) + " to encode with",
                     of_.other ? "register a schema for it"
                               : "register a schema for it: pessoa schema add SUBJECT FILE");
    if (why.code == ec::invalid_argument) return blocked(why.message, "change the setting message");
    if (pessoa::registry::is_bad_record(why)) return blocked(why.message, "register another version");
    return unreadable(why);
  }

  result<const encoders*> encoders_of(const std::string& topic) {
    if (const auto found = encoders_.find(topic); found != encoders_.end()) return &found->second;
    PESSOA_TRY(auto values, make_encoder(of_.value_subject, topic + "-value", of_.message));
    PESSOA_TRY(auto keys, make_encoder(of_.key_subject, topic + "-key", {}));
    return &encoders_.emplace(topic, encoders{std::move(keys), std::move(values)}).first->second;
  }

  static result<std::optional<std::string>> encode_part(const std::optional<std::string>& json,
                                                        const optional_encoder& by, bool is_key) {
    if (!json || !by) return json;
    std::string bytes;
    if (const auto encoded = is_key ? schemas::encode_key(*by, *json, bytes) : by->encode(*json, bytes);
        !encoded)
      return {ec::invalid_record,
              joined("its ", is_key ? "key" : "value", " cannot be encoded: ", encoded.error().message)};
    return std::optional{std::move(bytes)};
  }

  conversion_settings of_;
  client::cluster cluster_;
  std::shared_ptr<pessoa::registry::schema_source> source_;
  std::unique_ptr<pessoa::registry::record_decoder> decoder_;
  std::map<std::string, encoders> encoders_; // by topic
  std::set<std::string> written_topics_;
  std::map<std::string, bool, std::less<>> key_subjects_; // by topic
  std::map<pessoa::registry::schema_name, std::optional<types::record_description>> writers_;
};

} // namespace

record_parts read_decoded_parts(settings& given) {
  if (const bool is_default = given.text("type", "") == "iceberg"; !given.has("decode"))
    return {is_default, is_default, is_default};
  if (const auto* flag = find_flag(given, "decode")) return {*flag, *flag};
  const auto chosen = is_text_setting(given, "decode") ? given.text("decode", "") : "";
  if (chosen != "keys" && chosen != "values") given.refuse("decode", R"(must be true, "keys" or "values")");
  return {chosen == "keys", chosen == "values"};
}

record_parts read_encoded_parts(settings& given) {
  return {read_subject(given, "encode_keys").has_value(), read_subject(given, "encode").has_value()};
}

registry_opener read_registry_opener(settings& given) {
  return [other = read_other_registry(given)](const client::cluster& cluster) {
    return open_registry(other, cluster);
  };
}

conversion_maker read_conversion(settings& given, bool is_source) {
  conversion_settings of{.other = read_other_registry(given), .connector = given.name()};
  if (is_source) {
    of.key_subject = read_subject(given, "encode_keys");
    of.value_subject = read_subject(given, "encode");
    of.message = given.text("message", "");
    if (given.has("message") && !of.value_subject) given.refuse("message", "needs encode");
    of.has_literal_times = given.flag("literal_times");
    if (of.has_literal_times && !of.key_subject && !of.value_subject)
      given.refuse("literal_times", "needs encode or encode_keys");
  } else {
    of.decoded = read_decoded_parts(given);
    of.describes_writers = given.text("type", "") == "iceberg";
  }
  if (of.decoded.keys || of.decoded.values || of.key_subject || of.value_subject)
    return [of](const client::cluster& cluster) { return std::make_shared<schema_conversion>(of, cluster); };
  if (of.other) given.refuse("registry", is_source ? "needs encode or encode_keys" : "needs decode");
  return {};
}

} // namespace pessoa::connect
