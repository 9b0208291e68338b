// A chain of objects in S3: PUT with If-None-Match, and the next offset as metadata.
#include "schema/base/result.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/chain_sink.hpp"
#include "services/connect/connectors/s3/s3_bucket.hpp"

namespace pessoa::connect {

namespace {

constexpr size_t key_bytes_max = 1024;
constexpr size_t read_range_bytes = 8 << 20;

class bucket_store final : public chain_store {
public:
  explicit bucket_store(settings& given)
      : client_(given), prefix_(given.text("prefix", "")), encryption_(read_encryption(given)) {
    if (!prefix_.empty() && !prefix_.ends_with('/')) prefix_ += '/';
    if (prefix_.starts_with('/')) given.refuse("prefix", "cannot begin with a slash");
  }

  bool check(size_t name_bytes_max, check_report& report) override {
    if (prefix_.size() + name_bytes_max > key_bytes_max)
      report.problems.push_back(
          blocked("the keys of objects would have more than " + std::to_string(key_bytes_max) + " bytes",
                  "choose a shorter prefix"));
    if (!client_.check(prefix_, report)) return false;
    report.notes.emplace_back(
        "the bucket can be listed; the right to write, and conditional writes, are tested when the "
        "sink starts");
    return true;
  }

  result<bool> create(const std::string& name, std::string_view content, int64_t next_offset) override {
    const s3_headers headers{
        {"Content-Type", name.ends_with(".zst") ? "application/zstd" : "application/x-ndjson"},
        {"If-None-Match", "*"},
        {next_offset_header, std::to_string(next_offset)}};
    PESSOA_TRY(const auto reply, put(name, headers, content));
    if (reply.answer.status == 412) return false;
    PESSOA_CHECK(outcome_of(reply));
    return true;
  }

  result<void> replace(const std::string& name, std::string_view content) override {
    PESSOA_TRY(const auto reply, put(name, {{"Content-Type", "application/json"}}, content));
    return outcome_of(reply);
  }

  result<std::optional<std::string>> read(const std::string& name) override {
    for (std::string content;;) {
      PESSOA_TRY(const auto reply, client_.read(prefix_ + name, content.size(), read_range_bytes));
      if (reply.answer.status == 404) return std::optional<std::string>{};
      PESSOA_CHECK(outcome_of(reply));
      content += reply.answer.body;
      if (reply.answer.body.size() < read_range_bytes) return std::optional{std::move(content)};
    }
  }

  result<void> list(const std::string& directory,
                    const std::function<void(std::string_view)>& visit) override {
    std::string token;
    do {
      PESSOA_TRY(const auto page, client_.list_page(prefix_ + directory, token));
      for (const auto& object : page)
        visit(std::string_view{object.key}.substr(prefix_.size() + directory.size()));
    } while (!token.empty());
    return {};
  }

  result<std::optional<int64_t>> next_offset(const std::string& name) override {
    return client_.next_offset(prefix_ + name);
  }

  notes take_warnings() override { return client_.take_warnings(); }

private:
  // The sink repeats its uploads itself, and knows what to make of an object that exists by then.
  result<s3_reply> put(const std::string& name, s3_headers headers, std::string_view content) {
    headers.insert(headers.end(), encryption_.begin(), encryption_.end());
    return client_.put(prefix_ + name, std::move(headers), content, {});
  }

  s3_bucket client_;
  std::string prefix_;
  s3_headers encryption_;
};

} // namespace

std::unique_ptr<sink> make_s3_sink(settings& given) {
  return make_chain_sink(given, std::make_unique<bucket_store>(given));
}

} // namespace pessoa::connect
