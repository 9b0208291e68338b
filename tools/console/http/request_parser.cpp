#include "tools/console/http/request_parser.hpp"

#include "schema/base/text.hpp"

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>

namespace pessoa::console {

namespace beast = boost::beast;

namespace {

// A cursor with 10,000 partitions must fit. It also limits chunk extensions and trailers, which Beast does not.
constexpr size_t unparsed_bytes_max = 128U << 10U;
constexpr size_t header_count_max = 128, parameter_count_max = 256;

response malformed_request(const std::string& what, int status = 400) {
  return error_response(status, ec::malformed_message, what, "send a request of HTTP/1.1");
}

bool parse_query(std::string text, request& into) {
  std::ranges::replace(text, '+', ' ');
  if (static_cast<size_t>(std::ranges::count(text, '&')) >= parameter_count_max) return false;
  for (const auto& pair : split_at(text, '&')) {
    if (pair.empty()) continue;
    const auto equals = std::min(pair.find('='), pair.size());
    const auto name = percent_decode(pair.substr(0, equals));
    const auto value = percent_decode(pair.substr(std::min(equals + 1, pair.size())));
    if (!name || !value) return false;
    into.query.emplace(*name, *value);
  }
  return true;
}

} // namespace

class request_parser::beast_parser final : public beast::http::basic_parser<true> {
public:
  request message;
  std::optional<response> refusal;

private:
  using text = beast::string_view;
  using failure = beast::error_code;

  void on_request_impl(beast::http::verb, text method, text target, int version, failure&) override {
    message.method = method;
    const auto mark = std::min(target.find('?'), target.size());
    message.path = target.substr(0, mark);
    is_version_1_1_ = version == 11;
    if (!message.path.starts_with('/') || !percent_decode(message.path)
        || !parse_query(target.substr(std::min(mark + 1, target.size())), message))
      refusal = malformed_request("the URL is not a path with percent-encoded parameters, at most 256");
  }

  void on_field_impl(beast::http::field, text name, text value, failure&) override {
    if (has_head_) return;
    if (message.headers.size() >= header_count_max) {
      refusal = malformed_request("the request has more than 128 headers", 431);
      return;
    }
    // A repeated Host, Origin or Transfer-Encoding becomes a list, which no check accepts.
    const auto [field, is_new] = message.headers.try_emplace(lower_case(name), value);
    if (!is_new) field->second.append(field->first == "cookie" ? "; " : ", ").append(value);
  }

  void on_header_impl(failure&) override {
    has_head_ = true;
    message.keep_alive = keep_alive() && is_version_1_1_;
    if (!chunked()) message.body_bytes = content_length().value_or(0);
    if (message.headers.contains("transfer-encoding")
        && (lower_case(message.header("transfer-encoding")) != "chunked"
            || message.headers.contains("content-length")))
      refusal = malformed_request("the only transfer coding is chunked, and it excludes Content-Length");
  }

  size_t on_body_impl(text piece, failure&) override {
    message.body.reserve(message.body_bytes.value_or(body_bytes_max)); // untouched pages cost nothing
    message.body.append(piece);
    return piece.size();
  }
  size_t on_chunk_body_impl(uint64_t, text piece, failure& failed) override {
    return on_body_impl(piece, failed);
  }
  void on_response_impl(int, text, int, failure&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, failure&) override {}
  void on_chunk_header_impl(uint64_t, text, failure&) override {}
  void on_finish_impl(failure&) override {}

  bool has_head_ = false, is_version_1_1_ = false;
};

request_parser::request_parser() : parser_(std::make_unique<beast_parser>()) {
  parser_->header_limit(unparsed_bytes_max);
  parser_->body_limit(body_bytes_max);
}
request_parser::~request_parser() = default;

bool request_parser::has_head() const { return parser_->is_header_done(); }
bool request_parser::is_complete() const { return parser_->is_done(); }
request& request_parser::parsed() { return parser_->message; }

std::optional<response> request_parser::parse(std::string& input) {
  using beast::http::error;
  const bool had_head = has_head();
  beast::error_code failed;
  size_t used = 0;
  while (!failed && used < input.size() && !is_complete() && has_head() == had_head)
    used += parser_->put(boost::asio::buffer(input.data() + used, input.size() - used), failed);
  input.erase(0, used);
  if (failed == error::body_limit)
    return error_response(413, ec::message_too_large, "the body exceeds 16 MiB",
                          "send the records in several requests");
  if (failed == error::header_limit || (failed == error::need_more && input.size() > unparsed_bytes_max))
    return malformed_request("the headers of the request or of a chunk exceed 128 KiB", 431);
  if (failed && failed != error::need_more)
    return malformed_request("the request is malformed: " + failed.message());
  return parser_->refusal;
}

} // namespace pessoa::console
