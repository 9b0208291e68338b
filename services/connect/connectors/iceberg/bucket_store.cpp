#include "services/connect/connectors/iceberg/bucket_store.hpp"

#include "schema/base/joined.hpp"
#include "schema/http/request_retries.hpp"

#include <algorithm>

namespace pessoa::connect::iceberg {

namespace {

constexpr std::chrono::seconds upload_retries_time_max{120};
constexpr size_t range_bytes_max = 16 << 20;

class s3_files final : public file_store {
public:
  s3_files(std::shared_ptr<s3_client> client, const std::string& location, s3_client::headers encryption)
      : client_(std::move(client)), location_(location), encryption_(std::move(encryption)) {
    if (const auto slash = location.find('/', std::string_view{"s3://"}.size()); slash != std::string::npos)
      prefix_ = location.substr(slash + 1) + '/';
  }

  [[nodiscard]] std::string location() const override { return location_; }

  result<bool> create(const std::string& name, std::string_view content) override {
    return put(name, content, {"If-None-Match", "*"});
  }
  result<bool> replace(const std::string& name, std::string_view content,
                       const stored_file& before) override {
    return put(name, content, {"If-Match", before.tag});
  }

  result<std::optional<stored_file>> read(const std::string& name) override {
    PESSOA_TRY(auto answer, client_->send("GET", prefix_ + name));
    if (lacks_key(answer)) return std::optional<stored_file>{};
    if (!answer.succeeded()) return client_->failure("read", prefix_ + name, answer);
    return std::optional{stored_file{std::move(answer.body), answer.header("etag")}};
  }

  result<void> read_range(const std::string& name, int64_t position, std::span<char> into) override {
    while (!into.empty()) {
      const auto size = std::min(into.size(), range_bytes_max);
      const auto range = joined("bytes=", position, '-', position + static_cast<int64_t>(size) - 1);
      PESSOA_TRY(const auto answer, client_->send("GET", prefix_ + name, {{"Range", range}}));
      if (lacks_key(answer)) return unavailable(path_of(name) + " does not exist");
      if (!answer.succeeded()) return client_->failure("read", prefix_ + name, answer);
      const auto skipped =
          answer.status == 206 ? 0 : static_cast<size_t>(position); // a server may ignore the range
      if (answer.body.size() < skipped + size)
        return unavailable(path_of(name) + " is shorter than the table says");
      answer.body.copy(into.data(), size, skipped);
      into = into.subspan(size);
      position += static_cast<int64_t>(size);
    }
    return {};
  }

  result<std::vector<std::string>> list(const std::string& prefix) override {
    std::vector<std::string> names;
    std::string token;
    do {
      PESSOA_TRY(const auto page, client_->list_page(prefix_ + prefix, token));
      for (const auto& object : page)
        if (!object.key.ends_with('/')) names.push_back(object.key.substr(prefix_.size()));
    } while (!token.empty());
    return names;
  }

  result<void> remove(const std::string& name) override {
    PESSOA_TRY(const auto answer, client_->send("DELETE", prefix_ + name));
    return answer.succeeded() || lacks_key(answer) ? result<void>{}
                                                   : client_->failure("delete", prefix_ + name, answer);
  }

private:
  // A missing bucket is answered with 404 too.
  static bool lacks_key(const http_response& answer) {
    return answer.status == 404 && read_s3_refusal(answer, "").code == "NoSuchKey";
  }

  // A failure costs all that is staged, so the request is repeated.
  result<bool> put(const std::string& name, std::string_view content,
                   std::pair<std::string, std::string> condition) {
    auto headers = encryption_;
    headers.push_back(std::move(condition));
    headers.emplace_back("Content-Type", "application/octet-stream");
    for (request_retries retries{upload_retries_time_max, nullptr};;) {
      auto answer = client_->put(prefix_ + name, headers, content);
      if (!answer && retries.pause_after(pessoa::error{answer.error().code, ""})) continue;
      PESSOA_CHECK(answer);
      if (answer->succeeded() || answer->status == 412 || lacks_key(*answer)) return answer->succeeded();
      if (!retries.pause_after(*answer)) return client_->failure("write", prefix_ + name, *answer);
    }
  }

  std::shared_ptr<s3_client> client_;
  std::string location_, prefix_;
  s3_client::headers encryption_;
};

} // namespace

std::shared_ptr<file_store> make_bucket_store(std::shared_ptr<s3_client> client, const std::string& location,
                                              s3_client::headers encryption) {
  return std::make_shared<s3_files>(std::move(client), location, std::move(encryption));
}

} // namespace pessoa::connect::iceberg
