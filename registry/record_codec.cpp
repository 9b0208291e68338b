#include "registry/record_codec.hpp"

#include "client/worker/remedy.hpp"
#include "registry/store/store.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include "pessoa/threads.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace {

constexpr size_t frame_bytes = 5, known_schemas_max = 1000;
// An id means another schema once the store has been deleted and filled again.
constexpr std::chrono::seconds known_for{1};

class store_source : public schema_source {
public:
  explicit store_source(std::shared_ptr<store> from) : store_(std::move(from)) {}

  client::result<schema_ptr> find(int32_t id) override {
    const auto found = store_->find(id);
    if (!found) return found.error().to_error();
    if (!found->parsed) return found->parsed.error().to_error();
    return *found->parsed;
  }

  client::result<identified_schema> latest(const std::string& subject) override {
    const auto found = store_->read([&](const store_view& view) -> outcome<identified_schema> {
      PESSOA_TRY(const auto version, view.state.find_version(subject, latest_version));
      PESSOA_TRY(auto parsed, view.cache.parsed(view.state, version.id));
      return identified_schema{version.id, std::move(parsed)};
    });
    if (found) return *found;
    if (found.error().code != refusal_code::subject_not_found) return found.error().to_error();
    return client::with_remedy(
        ec::not_found, "subject " + pessoa::quoted(subject, 300) + " has no schema",
        "register one with 'pessoa schema add SUBJECT FILE'; 'pessoa schema list' shows the subjects");
  }

private:
  std::shared_ptr<store> store_;
};

} // namespace

std::shared_ptr<schema_source> make_store_source(std::shared_ptr<store> from) {
  return std::make_shared<store_source>(std::move(from));
}

std::shared_ptr<schema_source> make_store_source(client::cluster cluster) {
  return make_store_source(std::make_shared<store>(std::move(cluster)));
}

std::optional<int32_t> framed_id(std::string_view bytes) {
  if (bytes.size() < frame_bytes || bytes.front() != '\0') return std::nullopt;
  uint32_t id = 0;
  for (const char byte : bytes.substr(1, frame_bytes - 1))
    id = id << 8U | static_cast<uint8_t>(byte);
  if (id == 0 || id > INT32_MAX) return std::nullopt;
  return static_cast<int32_t>(id);
}

std::optional<std::string_view> unread_id_header(const client::received& record, bool of_key) {
  const std::string_view name = of_key ? "__key_schema_id" : "__value_schema_id";
  const auto& bytes = of_key ? record.key : record.value;
  const auto has_id = [&](const auto& header) { return header.key == name && header.value; };
  if (!bytes || std::ranges::none_of(record.headers, has_id)) return std::nullopt;
  return bytes->starts_with("{\"") && bytes->ends_with('}') ? std::nullopt : std::optional{name};
}

bool is_outage(const client::error& e) {
  return e.retriable() || e.in_doubt() || e.code == ec::timed_out || e.code == ec::disconnected
         || e.code == ec::topic_restoring;
}

client::result<const parsed_schema*> record_decoder::find(int32_t id) {
  const auto now = pessoa::now();
  const auto known = known_.find(id);
  if (known != known_.end() && now < known->second.until) return known->second.schema.get();
  auto found = source_->find(id);
  if (!found && found.error().code == ec::not_found)
    return client::with_remedy(
        ec::invalid_record, joined("schema id ", id, " is not in the registry"),
        "if another registry has written the record, name that by its URL or import its schemas; if the "
        "bytes only look framed, as large binary numbers do, decode only the keys or only the values");
  if (!found && is_bad_record(found.error()))
    return client::with_remedy(ec::invalid_record,
                               joined("schema ", id, " cannot be used: ", found.error().message),
                               found.error().hint);
  PESSOA_CHECK(found);
  if (known_.size() >= known_schemas_max) known_.clear();
  return known_.insert_or_assign(id, entry{std::move(*found), now + known_for}).first->second.schema.get();
}

client::result<bool> record_decoder::decode(std::string_view bytes, std::string& json) {
  const auto id = framed_id(bytes);
  if (!id) return false;
  PESSOA_TRY(const auto* schema, find(*id));
  json.clear();
  const auto done = schema->decode(bytes.substr(frame_bytes), json);
  if (done) return true;
  return client::with_remedy(ec::invalid_record,
                             joined("the data does not fit schema ", *id, ": ", done.error().message),
                             "check that this is the registry that the record's producer has used");
}

client::result<record_encoder> record_encoder::make(schema_source& source, const std::string& subject,
                                                    std::string message) {
  PESSOA_TRY(auto newest, source.latest(subject));
  if (newest.writers_rule)
    return client::with_remedy(
        ec::invalid_record,
        joined("subject ", pessoa::quoted(subject, 300), " has the rule ",
               pessoa::quoted(*newest.writers_rule),
               ", which may encrypt or check records, and Pessoa applies no rules"),
        "write with that registry's own serializers, or encode by a subject without rules");
  PESSOA_CHECK(newest.schema->check_message(message));
  return record_encoder{subject, std::move(message), std::move(newest)};
}

client::result<void> record_encoder::encode(std::string_view json, std::string& bytes) const {
  const auto id = static_cast<uint32_t>(by_.id);
  bytes = {'\0', static_cast<char>(id >> 24U), static_cast<char>(id >> 16U), static_cast<char>(id >> 8U),
           static_cast<char>(id)};
  const auto done = by_.schema->encode(json, message_, bytes);
  if (done) return {};
  return client::with_remedy(ec::invalid_record,
                             joined("it does not fit subject ", pessoa::quoted(subject_, 300), " (schema ",
                                    by_.id, "): ", done.error().message),
                             "correct the record, or register a version that fits it");
}

} // namespace pessoa::registry
