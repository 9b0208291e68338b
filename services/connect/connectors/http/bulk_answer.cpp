#include "services/connect/connectors/http/bulk_answer.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

// In the reason of an illegal_argument_exception, which is also the type of faults of the index.
constexpr std::string_view words_about_documents[] = {"mapper [",
                                                      "immense term",
                                                      "Limit of ",
                                                      "can't merge a non",
                                                      "cannot be changed from type",
                                                      "field name",
                                                      "Field name",
                                                      "Field [",
                                                      "field [",
                                                      "DocValuesField",
                                                      "startOffset must be",
                                                      "exceeds the maximum"};

bool is_parse_error(std::string_view type) {
  return type.ends_with("parsing_exception") || type.ends_with("parse_exception")
         || type == "stream_constraints_exception";
}

struct item_facts {
  long status = 0;
  std::string type, reason;
  bool names_processor = false;
};

bool blames_document(const item_facts& item, bool has_pipeline, bool others_were_stored) {
  if (!remedy_for_refusal(item.type, item.reason).empty()) return false;
  if (item.status == 413 || item.type == "fail_processor_exception") return true;
  if (item.status == 500)
    return item.names_processor || is_parse_error(item.type)
           || (has_pipeline
               && (item.type == "script_exception" || item.type == "class_cast_exception"
                   || item.type == "null_pointer_exception"));
  if (item.status != 400) return false;
  if (is_parse_error(item.type) || item.type.starts_with("strict_") || item.type == "mapper_exception")
    return true;
  const auto is_in_reason = [&](std::string_view words) {
    return item.reason.find(words) != item.reason.npos;
  };
  return has_pipeline || others_were_stored
         || (item.type == "illegal_argument_exception"
             && std::ranges::any_of(words_about_documents, is_in_reason));
}

} // namespace

bool blames_request(const http_response& answer) {
  if (answer.status != 400) return answer.status == 413;
  return is_parse_error(text_at(json_io::try_parse<program::json>(answer.body), "/error/type"));
}

result<std::vector<item_outcome>> judge_items(const search_client& client, const http_response& answer,
                                              size_t count, const std::string& index, bool has_pipeline) {
  using kind = item_outcome::kind;
  const auto body = json_io::try_parse<program::json>(answer.body);
  const auto& items = member_at(body, "/items");
  const auto is_item = [](const program::json& each) {
    return each.is_object() && each.size() == 1 && member_at(each.front(), "/status").is_number_integer();
  };
  if (!items.is_array() || !std::all_of(items.begin(), items.end(), is_item))
    return unavailable("the bulk answer cannot be read: " + client.describe(answer));
  if (items.size() != count)
    return unavailable(joined("the bulk answer has ", items.size(), " items instead of ", count));
  const bool any_was_stored = std::any_of(items.begin(), items.end(), [](const program::json& each) {
    return each.contains("index") && each.front().at("status") < 300;
  });
  std::vector<item_outcome> outcomes;
  outcomes.reserve(count);
  for (const auto& each : items) {
    const auto& item = each.front();
    http_response reply{item.at("status").get<long>()};
    if (reply.succeeded() || (each.contains("delete") && reply.status == 404 && !item.contains("error"))) {
      outcomes.push_back({item.value("result", program::json{}) == "noop" ? kind::dropped : kind::stored, "",
                          text_at(item, "/_index"), text_at(item, "/_id")});
      continue;
    }
    const item_facts facts{reply.status, text_at(item, "/error/type"), text_at(item, "/error/reason"),
                           !member_at(item, "/error/header/processor_type").is_null()};
    if (reply.status == 409 && (facts.type.empty() || facts.type == "version_conflict_engine_exception")) {
      outcomes.push_back({kind::conflict, "", text_at(item, "/_index"), text_at(item, "/_id")});
    } else if (!each.contains("delete") && blames_document(facts, has_pipeline, any_was_stored)) {
      const auto cause = text_at(item, "/error/caused_by/reason");
      reply.body = joined(facts.type, ": ", facts.reason, cause.empty() ? "" : ": ", cause);
      outcomes.push_back({kind::refused, client.describe(reply)});
    } else {
      reply.body = program::print(item);
      return client.failure("index " + index + " does not take a document", reply,
                            "look at the server's log");
    }
  }
  return outcomes;
}

} // namespace pessoa::connect
