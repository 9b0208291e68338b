#include "tools/console/api/decoded_record.hpp"

#include "schema/base/joined.hpp"
#include "tools/console/api/arguments.hpp"

namespace pessoa::console {

// Records that cannot be decoded do not end a request, so each would ask again, and wait as long as the first.
// So it remembers recent failures.
class request_decoder::request_source final : public registry::schema_source {
public:
  explicit request_source(std::shared_ptr<registry::schema_source> source) : source_(std::move(source)) {}

  client::result<registry::found_schema> find(const registry::schema_name& id) override {
    const registry::schema_name every_id;
    if (std::chrono::steady_clock::now() > forget_at_) failures_.clear();
    for (const auto& key : {id, every_id})
      if (const auto known = failures_.find(key); known != failures_.end()) return known->second;
    auto found = source_->find(id);
    if (found) return found;
    if (failures_.empty()) forget_at_ = std::chrono::steady_clock::now() + remembered_for;
    const bool is_of_id = found.error().code == ec::not_found || registry::is_bad_record(found.error());
    failures_[is_of_id ? id : every_id] = found.error();
    return found;
  }

  client::result<registry::identified_schema> latest(const std::string& subject) override {
    return source_->latest(subject);
  }

private:
  static constexpr std::chrono::seconds remembered_for{3};

  std::shared_ptr<registry::schema_source> source_;
  std::map<registry::schema_name, client::error> failures_;
  std::chrono::steady_clock::time_point forget_at_;
};

namespace {

void append_part_members(std::string& out, std::string_view name, const decoded_part& part) {
  if (part.schema_id) out += joined(",\"", name, "SchemaId\":", *part.schema_id);
  if (!part.schema_guid.empty()) out += joined(",\"", name, "SchemaGuid\":\"", part.schema_guid, '"');
  if (part.failure)
    out += joined(",\"", name, "Error\":", program::print(program::json(part.failure->message)));
}

} // namespace

error decoded_record::as_bad_record(const decoded_part& failed) const {
  return {ec::invalid_record,
          joined("topic ", stored.topic, ", partition ", stored.partition, ", offset ", stored.offset,
                 ": its ", &failed == &key ? "key" : "value",
                 " cannot be decoded: ", failed.failure.value_or(client::error{}).message)};
}

std::string decoded_record::schema_members() const {
  std::string out;
  append_part_members(out, "key", key);
  append_part_members(out, "value", value);
  return out;
}

result<schemas::decode_options> parse_decode_choice(const std::string& text) {
  PESSOA_CHECK(check_name(text, {"true", "false", "keys", "values"}, "value of decode"));
  return schemas::decode_options{text == "true" || text == "keys", text == "true" || text == "values"};
}

request_decoder::request_decoder(schemas::decode_options parts,
                                 std::shared_ptr<registry::schema_source> source)
    : parts_(parts), source_(std::make_shared<request_source>(std::move(source))), decoder_(source_) {}

decoded_part request_decoder::decode_part(const registry::record_part& part, std::string& json_text) {
  decoded_part out{registry::framed_id(part.id_header.value_or(part.bytes))};
  if (const auto decoded = decoder_.decode(part, json_text))
    out.is_decoded = *decoded;
  else
    out.failure = decoded.error();
  registry::schema_name name;
  if ((!out.is_decoded && !out.failure) || !read_schema_name(part, name)) return out;
  out.schema_guid = name.guid;
  return out;
}

decoded_record request_decoder::decode(const client::received& stored) {
  auto key = parts_.keys ? decode_part(registry::record_part::of(stored, true), key_) : decoded_part{};
  auto value = parts_.values ? decode_part(registry::record_part::of(stored, false), value_) : decoded_part{};
  if (!key.is_json() && !value.is_json()) return {stored, stored, std::move(key), std::move(value)};
  readable_ = stored;
  if (key.is_json()) readable_.key = key_;
  if (value.is_json()) readable_.value = value_;
  return {stored, readable_, std::move(key), std::move(value)};
}

} // namespace pessoa::console
