// POSTs each record, or batches of lines.
#include "connect/connectors/built_in.hpp"
#include "connect/connectors/http/http_client.hpp"
#include "connect/connectors/lines.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"

namespace pessoa::connect {

namespace {

constexpr size_t key_header_bytes_max = 1024;

class http_sink final : public sink {
public:
  explicit http_sink(settings& given)
      : client_(given), login_(given), url_(given.text_or_secret("url")), batches_(given.flag("batch")) {
    given.require("url");
    if (const auto url = url_ && url_->is_literal() ? url_->reveal() : unavailable(""))
      if (const auto valid = check_url(*url); !valid) given.refuse("url", valid.error().message);
    if (!batches_ && given.has("format")) given.refuse("format", "needs batch = true");
    format_ = read_line_format(given);
  }

  [[nodiscard]] std::string guarantee() const override {
    return "at least once, in order within a partition";
  }
  // Offsets are committed after each batch, and single requests are slow.
  [[nodiscard]] batch_limits limits() const override {
    return {batches_ ? size_t{1} << 20 : size_t{16} << 10};
  }

  result<notes> check() override {
    PESSOA_TRY(const auto request, make_request());
    PESSOA_CHECK(client_.reach(request.url));
    return notes{"the server can be reached; no request was sent, so path and credentials are untested"};
  }

  result<rejections> write(const sink_batch& batch) override {
    const auto prefix = joined(batch.of.topic_id_at(batch.from), '-', batch.of.index, '-');
    if (batches_) return write_lines(batch, prefix);
    // A batch comes again after a failure or a bad record.
    auto& sent_below = sent_below_[prefix];
    for (size_t i = 0; i < batch.records.size(); ++i) {
      const auto& record = batch.records[i];
      if (record.offset < sent_below) continue;
      PESSOA_TRY(auto request, make_request("application/json"));
      request.body = record.value.value_or("");
      request.headers.emplace_back("Idempotency-Key", prefix + std::to_string(record.offset));
      request.headers.emplace_back("Pessoa-Topic", record.topic);
      if (record.key && record.key->size() > key_header_bytes_max)
        return rejections{
            {i, joined("its key has more than ", key_header_bytes_max, " bytes, and does not fit a header")}};
      if (record.key) request.headers.emplace_back("Pessoa-Key", percent_encode(*record.key));
      if (!record.value) request.headers.emplace_back("Pessoa-Tombstone", "true");
      PESSOA_TRY(auto refused, post(request, i));
      if (!refused.empty()) return refused;
      sent_below = record.offset + 1;
    }
    return rejections{};
  }

private:
  result<http_request> make_request(const char* content_type = "") {
    PESSOA_TRY(const auto url, url_ ? client_.reveal(*url_) : unavailable("there is no url"));
    if (const auto valid = check_url(url); !valid)
      return blocked("url " + valid.error().message, "correct the secret");
    http_request request{"POST", url, {{"Content-Type", content_type}}};
    PESSOA_CHECK(login_.add_to(request, client_));
    return request;
  }

  result<rejections> write_lines(const sink_batch& batch, const std::string& prefix) {
    std::string lines;
    if (auto refused = append_lines(lines, batch, format_); !refused.empty() || lines.empty()) return refused;
    PESSOA_TRY(auto request, make_request("application/x-ndjson"));
    request.body = lines;
    request.headers.emplace_back("Pessoa-Offsets", joined(prefix, batch.from, '-', batch.next));
    return post(request, std::nullopt);
  }

  result<rejections> post(const http_request& request, std::optional<size_t> index) {
    if (pause_reason_ && std::chrono::steady_clock::now() < paused_until_) return *pause_reason_;
    PESSOA_TRY(const auto answer, client_.send(request));
    if (answer.succeeded()) return rejections{};
    if (answer.status == 400 || answer.status == 413 || answer.status == 422)
      return rejections{{index, client_.describe(answer)}};
    pause_reason_ = client_.failure("the server does not take records", answer, "check the url");
    paused_until_ = std::chrono::steady_clock::now() + answer.retry_after();
    return *pause_reason_;
  }

  http_client client_;
  http_login login_;
  std::optional<secret> url_;
  bool batches_;
  line_format format_ = line_format::json;
  std::map<std::string, int64_t> sent_below_;
  std::optional<error> pause_reason_;
  std::chrono::steady_clock::time_point paused_until_;
};

} // namespace

std::unique_ptr<sink> make_http_sink(settings& given) { return std::make_unique<http_sink>(given); }

} // namespace pessoa::connect
