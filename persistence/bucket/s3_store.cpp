#include "persistence/bucket/s3_store.hpp"

#include "persistence/bucket/expiry_watch.hpp"
#include "persistence/bucket/lifecycle_watch.hpp"
#include "schema/base/joined.hpp"
#include "schema/http/s3_client.hpp"
#include "schema/seams/seams_posix.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

constexpr size_t s3_answer_bytes_max = size_t{2} << 30U; // an object may have one batch of any size

constexpr s3_remedies address_remedies{
    "give region=",
    " in its address",
    "endpoint",
    "check endpoint, region and addressing in the bucket's address",
    "if the bucket's policy demands an encryption header, give encryption=AES256 or encryption=aws:kms in "
    "its "
    "address",
    "check that the bucket allows the encryption and kms-key of its address"};

// In the order of bytes, or in that of a server that walks folders, where a slash comes before all else.
bool may_be_listed_after(std::string_view key, std::string_view before) {
  const auto [own, other] = std::ranges::mismatch(key, before);
  return key > before || (own != key.end() && other != before.end() && *other == '/');
}

error error_with_remedy(const s3_failure& failure) {
  const auto& [cause, remedy] = failure;
  if (cause.code == ec::message_too_large)
    return {ec::invalid_config, cause.message + "; raise the server's limit for the size of a request"};
  return {cause.code, joined(cause.message, remedy.empty() ? "" : "; ", remedy), cause.reason};
}

bytes shared_body(std::string body) {
  const auto owner = std::make_shared<const std::string>(std::move(body));
  return {owner, as_bytes(*owner)};
}

class s3_store final : public blocking_store {
public:
  s3_store(bucket_address address, std::unique_ptr<credentials_source> credentials)
      : address_(std::move(address)), root_(address_.prefix.empty() ? "" : address_.prefix + '/'),
        credentials_(std::move(credentials)),
        client_({{address_.endpoint, address_.bucket, address_.by_host, address_.region},
                 address_.bucket,
                 {"pessoa/" PESSOA_VERSION, address_.ca_file, "ca=FILE in the bucket's address",
                  s3_answer_bytes_max, transfer_time_max(0), &cancelled_},
                 address_remedies}) {}

  [[nodiscard]] std::string name() const override { return address_.name(); }
  // libcurl gives up first, and says more about it.
  [[nodiscard]] std::chrono::milliseconds time_allowed(uint64_t size) const override {
    return transfer_time_max(size) + std::chrono::seconds{2};
  }
  void cancel() override {
    cancelled_ = true;
    credentials_->cancel();
  }
  [[nodiscard]] std::optional<std::string> announced_expiry() const override {
    auto announced = expiry_.announced();
    if (!announced) announced = lifecycle_.announced();
    if (announced)
      return "remove that lifecycle rule, or leave this prefix out of it, before it deletes or archives "
             "evicted "
             "records; the store announces "
             + *announced;
    if (const auto doubt = lifecycle_.doubt())
      return "give its key the right s3:GetLifecycleConfiguration or, if you are sure that no rule deletes "
             "or "
             "archives objects, add lifecycle=none to the bucket's address; the lifecycle rules cannot be "
             "read: "
             + *doubt;
    return std::nullopt;
  }
  [[nodiscard]] uint64_t repeated_requests() const override { return client_.repeated_requests(); }

  result<bool> create(const std::string& key, byte_view content) override {
    const auto sent = put(key, content, {{"If-None-Match", "*"}});
    if (sent.failure && sent.answer.status != 412) return error_with_remedy(*sent.failure);
    if (sent.answer.status == 412 && sent.may_have_been_applied)
      return error{ec::disconnected,
                   sent.action + ": the key exists, perhaps by an attempt whose answer was lost"};
    return sent.answer.succeeded();
  }

  result<void> overwrite(const std::string& key, byte_view content) override {
    const auto sent = put(key, content, {});
    if (sent.failure) return error_with_remedy(*sent.failure);
    return {};
  }

  result<bytes> read(const std::string& key, uint64_t position, uint64_t size) override {
    constexpr uint64_t beyond_any_object = uint64_t{1} << 60U;
    size = std::min(size, beyond_any_object);
    auto sent = get(key, std::min(position, beyond_any_object), size, time_for(size));
    if (sent.lacks_key) return error{ec::not_found, client_.name_of(root_ + key) + " does not exist"};
    if (sent.failure) return error_with_remedy(*sent.failure);
    return shared_body(std::move(sent.answer.body));
  }

  result<object_listing> list(const std::string& prefix, const std::string& after, size_t keys_max) override {
    PESSOA_TRY(auto listing, list_keys(prefix, after, keys_max));
    check_expiry(listing);
    read_lifecycle();
    return listing;
  }

  result<void> remove(const std::string& key) override {
    const auto sent = client_.send({"DELETE", root_ + key}, login(), time_for(0));
    if (sent.failure && !sent.lacks_key) return error_with_remedy(*sent.failure);
    expiry_.on_gone(key);
    return {};
  }

private:
  result<object_listing> list_keys(const std::string& prefix, const std::string& after, size_t keys_max) {
    constexpr int pages_max = 100; // a page may be empty, such as among deleted versions
    object_listing out;
    // Some servers refuse a start outside the prefix.
    const bool starts_inside = !after.empty() && after.starts_with(prefix);
    if (!starts_inside && after > prefix) return out;
    const auto action = "cannot list " + client_.name_of(root_ + prefix);
    std::string last = starts_inside ? root_ + after : "", token;
    for (int page = 0; page < pages_max && !cancelled_; ++page) {
      auto call = s3_list_call(root_ + prefix, token);
      call.query["max-keys"] = std::to_string(keys_max);
      if (starts_inside && token.empty()) call.query["start-after"] = root_ + after;
      const auto listing = client_.list(call, login(), time_for(0));
      if (listing.is_malformed) return error{ec::invalid_config, listing.failure->cause.message};
      if (listing.failure) return error_with_remedy(*listing.failure);
      for (const auto& object : listing.objects) {
        if (!may_be_listed_after(object.key, last))
          return error{ec::invalid_config,
                       action + ": the listing is out of order; use a server with ordered listings"};
        last = object.key;
        if (object.key.ends_with('/')) continue; // a folder, as consoles make them
        out.objects.push_back({object.key.substr(root_.size()), static_cast<uint64_t>(object.size)});
      }
      token = listing.token;
      out.more = !token.empty() || out.objects.size() > keys_max;
      if (out.objects.size() > keys_max) out.objects.resize(keys_max);
      if (!out.objects.empty() || !out.more) return out;
    }
    return error{ec::timed_out, action + ": the server sends only empty pages"};
  }

  // An idle node sends nothing but listings, and must still learn that a rule was removed.
  void check_expiry(const object_listing& listing) {
    const auto key =
        expiry_.take_key_to_check(clock_->now(), listing.objects.empty() ? "" : listing.objects.front().key);
    if (!key.empty()) get(key, 0, 1, {std::chrono::seconds{2}, true});
  }

  // The probe lists after it has written, so this comes before any eviction.
  void read_lifecycle() {
    if (!lifecycle_.take_turn_to_read(clock_->now())) return;
    const auto sent = client_.send(s3_lifecycle_call(), login(), {std::chrono::seconds{2}, true});
    if (auto rules = read_s3_expiry_rules(sent.answer))
      return lifecycle_.on_read(std::move(*rules), clock_->now());
    lifecycle_.on_failed(sent.failure ? sent.failure->cause
                                      : error{ec::invalid_config, "the answer is malformed"},
                         clock_->now());
  }

  static s3_time_limit time_for(uint64_t size) { return {transfer_time_max(size), true}; }
  [[nodiscard]] s3_login login() const { return {credentials_.get()}; }

  s3_reply put(const std::string& key, byte_view content, s3_headers headers) {
    for (auto& header : s3_encryption_headers(address_.encryption, address_.kms_key))
      headers.push_back(std::move(header));
    headers.emplace_back("Content-Type", "application/octet-stream");
    auto sent = client_.send({"PUT", root_ + key, std::move(headers), as_text(content)}, login(),
                             time_for(content.size()));
    if (sent.lacks_key) expiry_.on_gone(key);
    if (sent.failure) return sent;
    expiry_.on_written(key, sent.answer.header("x-amz-expiration"));
    lifecycle_.on_written(root_ + key.substr(0, key.find('/') + 1));
    return sent;
  }

  s3_reply get(const std::string& key, uint64_t position, uint64_t size, s3_time_limit limit) {
    auto sent = client_.read({"GET", root_ + key}, position, size, login(), limit);
    if (sent.lacks_key || sent.answer.status == 416) // without bytes, it cannot be a witness
      expiry_.on_gone(key);
    else if (sent.answer.succeeded())
      expiry_.on_read(key, sent.answer.header("x-amz-expiration"));
    return sent;
  }

  const bucket_address address_; // with an endpoint and a region
  const std::string root_;       // in front of every key
  const std::unique_ptr<credentials_source> credentials_;
  const std::unique_ptr<clock> clock_ = make_system_clock();
  std::atomic<bool> cancelled_{false};
  s3_client client_;
  expiry_watch expiry_;
  lifecycle_watch lifecycle_{address_.has_no_lifecycle};
};

} // namespace

std::shared_ptr<blocking_store> make_s3_store(bucket_address address,
                                              std::unique_ptr<credentials_source> credentials) {
  return std::make_shared<s3_store>(std::move(address), std::move(credentials));
}

} // namespace pessoa::persistence
