#include "services/registry/record_codec.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include "pessoa/threads.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace {

constexpr size_t known_schemas_max = 1000;
// An id means another schema once the store has been deleted and filled again.
constexpr std::chrono::seconds known_for{1};

} // namespace

bool is_outage(const client::error& e) {
  return e.retriable() || e.in_doubt() || e.code == ec::timed_out || e.code == ec::disconnected
         || e.code == ec::topic_restoring;
}

// Null if the source lacks it.
client::result<const found_schema*> record_decoder::find() {
  const auto now = pessoa::now();
  const auto known = known_.find(name_);
  if (known != known_.end() && now < known->second.until) return &known->second.found;
  auto found = source_->find(name_);
  if (!found && found.error().code == ec::not_found) return static_cast<const found_schema*>(nullptr);
  if (!found && is_bad_record(found.error()))
    return client::with_remedy(ec::invalid_record,
                               joined("schema ", name_.text(), " cannot be used: ", found.error().message),
                               found.error().hint);
  PESSOA_CHECK(found);
  if (known_.size() >= known_schemas_max) known_.clear();
  return &known_.insert_or_assign(name_, entry{std::move(*found), now + known_for}).first->second.found;
}

client::result<bool> record_decoder::decode_framed(const record_part& part, std::string& json) {
  const auto rest = read_schema_name(part, name_);
  if (!rest && !part.id_header) return false;
  if (!rest)
    return client::with_remedy(ec::invalid_record,
                               joined("the header ", part.header_name(), " has no schema id"),
                               "decode only the keys or only the values");
  PESSOA_TRY(const auto* found, find());
  if (found == nullptr)
    return client::with_remedy(
        ec::invalid_record,
        joined("schema id ", name_.text(),
               part.id_header ? joined(" of the header ", part.header_name()) : "",
               " is not in the registry"),
        "if another registry has written the record, name that by its URL or import its schemas; if the "
        "bytes only look framed, as large binary numbers do, decode only the keys or only the values");
  if (found->check_record) PESSOA_CHECK(found->check_record(part.partition, part.offset));
  json.clear();
  // A header also has Protobuf's message indexes.
  const auto done = part.id_header ? found->schema->decode(std::string{*rest}.append(part.bytes), json)
                                   : found->schema->decode(*rest, json);
  if (done) return true;
  return client::with_remedy(
      ec::invalid_record, joined("the data does not fit schema ", name_.text(), ": ", done.error().message),
      "check that this is the registry that the record's producer has used");
}

client::result<bool> record_decoder::decode(const record_part& part, std::string& json) {
  auto decoded = decode_framed(part, json);
  if (decoded || !part.id_header || !is_bad_record(decoded.error()) || !framed_id(part.bytes)) return decoded;
  // A record that was encoded anew may have kept its header.
  auto without_header = part;
  without_header.id_header.reset();
  auto again = decode_framed(without_header, json);
  return again || !is_bad_record(again.error()) ? again : decoded;
}

client::result<record_encoder> record_encoder::make(schema_source& source, const std::string& subject,
                                                    std::string message, bool has_literal_times,
                                                    remedy_wording wording) {
  PESSOA_TRY(auto newest, source.latest(subject));
  if (newest.writers_rule)
    return client::with_remedy(
        ec::invalid_record,
        joined("subject ", pessoa::quoted(subject, 300), " has the rule ",
               pessoa::quoted(*newest.writers_rule),
               ", which may encrypt or check records, and Pessoa applies no rules"),
        "write with that registry's own serializers, or encode by a subject without rules");
  if (const auto unchecked = newest.schema->unchecked_constraints(); !unchecked.empty())
    return client::with_remedy(
        ec::invalid_record,
        joined("records cannot be validated against all of the JSON Schema of ", pessoa::quoted(subject, 300),
               ": Pessoa does not check ", unchecked.front(),
               unchecked.size() > 1 ? joined(", and ", unchecked.size() - 1, " more") : ""),
        "register a version without that, or write with a serializer that checks it");
  PESSOA_CHECK(newest.schema->check_message(message));
  return record_encoder{subject, std::move(message), std::move(newest), {!has_literal_times, true, wording}};
}

client::result<void> record_encoder::encode(std::string_view json, std::string& bytes,
                                            located_faults* faults) const {
  const auto id = static_cast<uint32_t>(by_.id);
  bytes = {'\0', static_cast<char>(id >> 24U), static_cast<char>(id >> 16U), static_cast<char>(id >> 8U),
           static_cast<char>(id)};
  auto checks = checks_;
  checks.faults = faults;
  if (faults != nullptr) faults->clear();
  const auto done = by_.schema->encode(json, message_, bytes, checks);
  if (done) return {};
  return client::with_remedy(ec::invalid_record,
                             joined("it does not fit subject ", pessoa::quoted(subject_, 300), " (schema ",
                                    by_.id, "): ", done.error().message),
                             "correct the record, or register a version that fits it");
}

} // namespace pessoa::registry
