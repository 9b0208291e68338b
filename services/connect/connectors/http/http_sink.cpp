// POSTs each record, or batches of lines.
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/findings.hpp"
#include "services/connect/connectors/http/http_client.hpp"
#include "services/connect/connectors/lines.hpp"
#include "services/connect/runtime/repeating_sink.hpp"

namespace pessoa::connect {

namespace {

constexpr size_t key_header_bytes_max = 1024;
constexpr const char* key_header = "Pessoa-Key";
// A server also answers 409 while it is still working on an earlier request with the same Idempotency-Key.
constexpr int conflict_attempts = 4;
constexpr std::chrono::minutes unanswered_request_life{10};

const char* remedy_for(long status) {
  switch (status) {
  case 415:
    return R"(give the type that the server takes, as in headers = { Content-Type = "text/plain" })";
  case 431:
    return "shorten the token or the headers, or raise the server's limit";
  case 414:
    return "shorten the url";
  default:
    return "check the url";
  }
}

// W3C's Trace Context. A value that no header can have is no trace.
void add_trace(const client::received& record, http_request& to) {
  for (const std::string name : {"traceparent", "tracestate"}) {
    const auto found = std::ranges::find(record.headers, name, &client::header_ref::key);
    const auto value = found == record.headers.end() ? "" : found->value.value_or("");
    const bool is_set =
        std::ranges::any_of(to.headers, [&](const auto& each) { return lower_case(each.first) == name; });
    if (!is_set && !value.empty() && value.size() <= key_header_bytes_max
        && std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; }))
      to.headers.emplace_back(name, value);
  }
}

class http_sink final : public sink, public repeating_sink {
public:
  explicit http_sink(settings& given)
      : client_(given), login_(given), url_(given), batches_(given.flag("batch")) {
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

  [[nodiscard]] bool repeats_batches() const override { return batches_; }

  check_report check_all(const check_context& /*context*/) override {
    check_report report;
    check_endpoint(client_, url_, login_, report);
    return report;
  }

  // Only single requests tell the receiver of deletions.
  result<std::string> how_to_empty(const sink_partition& /*partition*/) override {
    return std::string{batches_ ? "" : "make the receiver forget its keys and its Idempotency-Key values"};
  }

  result<rejections> write(const sink_batch& batch) override {
    const auto prefix = joined(batch.of.topic_id_at(batch.from), '-', batch.of.index, '-');
    if (batches_) return write_lines(batch, prefix);
    // A batch comes again after a failure or a bad record.
    auto& progress = progress_[prefix];
    for (size_t i = 0; i < batch.records.size(); ++i) {
      const auto& record = batch.records[i];
      if (record.offset < progress.sent_below) continue;
      PESSOA_TRY(auto request, make_request("application/json"));
      request.body = record.value.value_or("");
      request.headers.emplace_back("Idempotency-Key", prefix + std::to_string(record.offset));
      request.headers.emplace_back("Pessoa-Topic", record.topic);
      if (record.key && record.key->size() > key_header_bytes_max)
        return rejections{
            {i, joined("its key has more than ", key_header_bytes_max, " bytes, and does not fit a header")}};
      if (record.key) request.headers.emplace_back(key_header, percent_encode(*record.key));
      if (!record.value) request.headers.emplace_back("Pessoa-Tombstone", "true");
      add_trace(record, request);
      PESSOA_TRY(auto refused, post_record(request, i, progress));
      if (!refused.empty()) return refused;
      progress = {.sent_below = record.offset + 1};
    }
    return rejections{};
  }

private:
  using clock = std::chrono::steady_clock;

  struct partition_progress {
    int64_t sent_below = 0;
    // -- of the next record ---
    int conflicts = 0;
    clock::time_point may_be_in_flight_until = {};
  };

  result<http_request> make_request(const char* content_type) {
    PESSOA_TRY(const auto url, url_.reveal(client_));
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
    if (is_paused()) return *pause_reason_;
    PESSOA_TRY(const auto answer, client_.send(request));
    return judge(answer, std::nullopt);
  }

  [[nodiscard]] bool is_paused() const { return pause_reason_ && clock::now() < paused_until_; }

  result<rejections> post_record(const http_request& request, size_t index, partition_progress& progress) {
    if (is_paused()) return *pause_reason_;
    const auto answer = client_.send(request);
    if (!answer || answer->status == 502 || answer->status == 504)
      progress.may_be_in_flight_until = clock::now() + unanswered_request_life;
    if (!answer) return answer.error();
    const bool is_bad_key = answer->status == 431 && fits_without_key(request);
    if (is_bad_key)
      return rejections{{index, "its key is too long for the server: " + client_.describe(*answer)}};
    if (answer->status == 409
        && (++progress.conflicts < conflict_attempts || clock::now() < progress.may_be_in_flight_until))
      return pause(unavailable("the server reports a conflict: " + client_.describe(*answer)), *answer);
    auto refused = judge(*answer, index);
    if (refused) progress = {.sent_below = progress.sent_below};
    return refused;
  }

  // Asks with a method that changes nothing.
  bool fits_without_key(http_request request) {
    if (std::erase_if(request.headers, [](const auto& each) { return each.first == key_header; }) == 0)
      return false;
    request.method = "OPTIONS";
    request.body = "";
    const auto answer = client_.send(request);
    return answer && answer->status != 431 && (!answer->may_pass() || answer->status == 501);
  }

  // The url, the method and the content type are the same for all records, so a refusal of those blocks.
  result<rejections> judge(const http_response& answer, std::optional<size_t> index) {
    if (answer.succeeded()) return rejections{};
    const bool is_conflict = answer.status == 409, is_early = answer.status == 425;
    if (answer.status == 400 || answer.status == 413 || answer.status == 422
        || (is_conflict && answer.header("retry-after").empty()))
      return rejections{{index, client_.describe(answer)}};
    auto why = client_.failure("the server does not take records", answer, remedy_for(answer.status));
    return pause(is_conflict || is_early ? unavailable(why.message) : why, answer);
  }

  error pause(const error& why, const http_response& answer) {
    pause_reason_ = why;
    paused_until_ = clock::now() + answer.retry_after();
    return why;
  }

  http_client client_;
  http_login login_;
  http_address url_;
  bool batches_;
  line_format format_ = line_format::json;
  std::map<std::string, partition_progress> progress_;
  std::optional<error> pause_reason_;
  std::chrono::steady_clock::time_point paused_until_;
};

} // namespace

std::unique_ptr<sink> make_http_sink(settings& given) { return std::make_unique<http_sink>(given); }

} // namespace pessoa::connect
