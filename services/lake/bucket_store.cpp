#include "services/lake/bucket_store.hpp"

#include "schema/base/result.hpp"

#include <algorithm>

namespace pessoa::lake {

namespace {

constexpr std::chrono::seconds upload_retries_time_max{120};
constexpr size_t range_bytes_max = 16 << 20;

class s3_files final : public file_store {
public:
  s3_files(std::shared_ptr<connect::s3_bucket> client, const std::string& location, s3_headers encryption,
           bool is_conditional)
      : client_(std::move(client)), location_(location), encryption_(std::move(encryption)),
        is_conditional_(is_conditional) {
    if (const auto slash = location.find('/', std::string_view{"s3://"}.size()); slash != std::string::npos)
      prefix_ = location.substr(slash + 1) + '/';
  }

  [[nodiscard]] std::string location() const override { return location_; }

  result<bool> create(const std::string& name, std::string_view content) override {
    PESSOA_TRY(const auto reply,
               put(name, content, is_conditional_ ? s3_headers{{"If-None-Match", "*"}} : s3_headers{}));
    if (reply.lacks_key)
      return connect::blocked(connect::outcome_of(reply).error().message,
                              "check url, addressing and the setting to");
    return is_stored(reply);
  }
  result<bool> replace(const std::string& name, std::string_view content,
                       const stored_file& before) override {
    PESSOA_TRY(const auto reply, put(name, content, {{"If-Match", before.tag}}));
    return reply.lacks_key ? false : is_stored(reply);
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
      if (reply.lacks_key) return error{ec::not_found, path_of(name) + " does not exist"};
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
  result<s3_reply> put(const std::string& name, std::string_view content, s3_headers headers) {
    headers.append_range(encryption_);
    headers.emplace_back("Content-Type", "application/octet-stream");
    return client_->put(prefix_ + name, std::move(headers), content, upload_retries_time_max);
  }

  static result<bool> is_stored(const s3_reply& reply) {
    if (reply.answer.status == 412) return false;
    PESSOA_CHECK(connect::outcome_of(reply));
    return true;
  }

  std::shared_ptr<connect::s3_bucket> client_;
  std::string location_, prefix_;
  s3_headers encryption_;
  bool is_conditional_;
};

} // namespace

std::shared_ptr<file_store> make_bucket_store(std::shared_ptr<connect::s3_bucket> client,
                                              const std::string& location, s3_headers encryption,
                                              bool is_conditional) {
  return std::make_shared<s3_files>(std::move(client), location, std::move(encryption), is_conditional);
}

} // namespace pessoa::lake
