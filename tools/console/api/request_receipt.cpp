#include "tools/console/api/request_receipt.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::console {

namespace {

constexpr size_t stored_answer_bytes_max = 512U << 10U;

std::string hex_digest(std::string_view text) { return to_hex(digest_of(digest_kind::sha256, text)); }

client::error with_rights_hint(client::error why, const std::string& topic) {
  if (why.code == ec::topic_denied)
    why.hint = joined("ask for the rights to create, read and write the topic ", topic,
                      ", or leave out Idempotency-Key");
  return why;
}

client::result<void> ensure_receipts(const call& c, const std::string& name) {
  auto found = c.caller->cluster.topic(name);
  if (!found && found.error().code == ec::unknown_topic)
    found = c.admin().create_topic(
        {name,
         1,
         {},
         {{"cleanup.policy", "delete"}, {"index.keys", "true"}, {"retention.ms", "259200000"}},
         true});
  if (found || found.error().code == ec::topic_exists) return {};
  return with_rights_hint(found.error(), name);
}

} // namespace

client::result<std::optional<request_receipt>> request_receipt::of(const call& c,
                                                                   const client::topic_info& topic) {
  if (!c.http.headers.contains("idempotency-key")) return std::optional<request_receipt>{};
  std::string given{c.http.header("idempotency-key")};
  if (given.size() >= 2 && given.starts_with('"') && given.ends_with('"'))
    given = given.substr(1, given.size() - 2);
  if (given.empty()) return {ec::invalid_argument, "Idempotency-Key is empty"};
  const auto name = topic.name + "._requests";
  PESSOA_CHECK(ensure_receipts(c, name));
  auto content = joined(hex_digest(c.http.body), c.http.header("content-type"), '\n');
  for (const auto& [parameter, value] : c.http.query)
    content += joined(parameter, '=', value.size(), ':', value);
  return std::optional{request_receipt{
      c.caller, name, hex_digest(joined(topic.id, '\n', c.caller->user, '\n', given)), hex_digest(content)}};
}

client::result<std::optional<response>> request_receipt::find_answer() const {
  PESSOA_TRY(const auto receipts, caller_->keyed_topic(topic_));
  const auto found = receipts.get(key_);
  if (!found) return with_rights_hint(found.error(), topic_);
  if (!*found) return std::optional<response>{};
  const auto stored = (*found)->value.value_or("");
  if (stored.starts_with(content_)) return std::optional{response{200, stored.substr(content_.size())}};
  return std::optional{error_response(422, ec::invalid_argument,
                                      "another request has used this Idempotency-Key",
                                      "give each request a key of its own, and repeat a request unchanged")};
}

client::result<void> request_receipt::store(client::producer& by, const response& answer,
                                            size_t records) const {
  const auto body = answer.body.size() <= stored_answer_bytes_max
                        ? answer.body
                        : joined(R"({"acknowledged":)", records, ",\"records\":[]}\n");
  const auto sent = by.send(topic_, {.key = key_, .value = content_ + body}, {});
  return sent ? sent : with_rights_hint(sent.error(), topic_);
}

} // namespace pessoa::console
