#include "tools/console/http/cross_origin.hpp"

namespace pessoa::console {

namespace {

response answer_preflight(const request& head) {
  return {.status = 204,
          .headers = {{"Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, PATCH, DELETE"},
                      {"Access-Control-Allow-Headers", head.header("access-control-request-headers")},
                      {"Access-Control-Max-Age", "600"}}};
}

response with_consent(response reply, const request& to) {
  reply.headers.insert({{"Access-Control-Allow-Origin", to.header("origin")},
                        {"Access-Control-Expose-Headers", "ETag, Pessoa-Blocked, Pessoa-Warnings"},
                        {"Vary", "Origin"}});
  return reply;
}

} // namespace

request_handlers with_cross_origin(request_handlers inner, const served_names& names) {
  inner.answer_head = [answer = inner.answer_head, names](const request& head) -> std::optional<response> {
    if (!names.allows_origin_of(head)) return answer(head);
    const bool is_preflight =
        head.method == "OPTIONS" && head.headers.contains("access-control-request-method");
    auto reply = is_preflight ? answer_preflight(head) : answer(head);
    return reply ? std::optional{with_consent(std::move(*reply), head)} : std::nullopt;
  };
  inner.handle = [handle = inner.handle, names](const request& whole) {
    return names.allows_origin_of(whole) ? with_consent(handle(whole), whole) : handle(whole);
  };
  return inner;
}

} // namespace pessoa::console
