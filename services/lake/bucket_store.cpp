#include "services/lake/bucket_store.hpp"

#include "schema/base/result.hpp"

#include <algorithm>

namespace pessoa::lake {

namespace {

constexpr std::chrono::seconds upload_retries_time_max{120};
constexpr size_t range_bytes_max = 16 << 20;

class s3_files final : public file_store {
public:
  s3_files(std::shared_ptr<connect::s3_bucket> client, const std::string& location, s3_headers encryption)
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
    PESSOA_TRY(auto reply, client_->send("GET", prefix_ + name));
    if (reply.lacks_key) return std::optional<stored_file>{};
    PESSOA_CHECK(connect::outcome_of(reply));
    return std::optional{stored_file{std::move(reply.answer.body), reply.answer.header("etag")}};
  }

  result<void> read_range(const std::string& name, int64_t position, std::span<char> into) override {
    while (!into.empty()) {
      const auto size = std::min(into.size(), range_bytes_max);
      PESSOA_TRY(const auto reply, client_->read(prefix_ + name, static_cast<uint64_t>(position), size));
      if (reply.lacks_key) return connect::unavailable(path_of(name) + " does not exist");
      PESSOA_CHECK(connect::outcome_of(reply));
      if (reply.answer.body.size() < size)
        return connect::unavailable(path_of(name) + " is shorter than the table says");
      reply.answer.body.copy(into.data(), size);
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
    PESSOA_TRY(const auto reply, client_->send("DELETE", prefix_ + name));
    return reply.lacks_key ? result<void>{} : connect::outcome_of(reply);
  }

private:
  // A failure costs all that is staged, so the request is repeated.
  result<bool> put(const std::string& name, std::string_view content,
                   std::pair<std::string, std::string> condition) {
    auto headers = encryption_;
    headers.push_back(std::move(condition));
    headers.emplace_back("Content-Type", "application/octet-stream");
    PESSOA_TRY(const auto reply,
               client_->put(prefix_ + name, std::move(headers), content, upload_retries_time_max));
    if (reply.answer.status == 412 || reply.lacks_key) return false;
    PESSOA_CHECK(connect::outcome_of(reply));
    return true;
  }

  std::shared_ptr<connect::s3_bucket> client_;
  std::string location_, prefix_;
  s3_headers encryption_;
};

} // namespace

std::shared_ptr<file_store> make_bucket_store(std::shared_ptr<connect::s3_bucket> client,
                                              const std::string& location, s3_headers encryption) {
  return std::make_shared<s3_files>(std::move(client), location, std::move(encryption));
}

} // namespace pessoa::lake
