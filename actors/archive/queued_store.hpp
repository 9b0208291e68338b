// An object store that lets a few requests run at a time, in the order of their arrival, and counts them.
#pragma once

#include "schema/base/counters.hpp"
#include "schema/seams/clock.hpp"
#include "schema/seams/object_store.hpp"

#include <memory>

namespace pessoa::actors {

struct bucket_counters : counter_list {
  counter puts{*this, requests, requests_about, {{"request", "put"}}};
  counter gets{*this, requests, requests_about, {{"request", "get"}}};
  counter lists{*this, requests, requests_about, {{"request", "list"}}};
  counter deletes{*this, requests, requests_about, {{"request", "delete"}}};
  counter errors{*this, "pessoa_bucket_errors_total", "Requests to the bucket that have failed."};
  counter retries{*this, "pessoa_bucket_retries_total",
                  "Requests to the bucket that the store has repeated."};
  counter uploaded_bytes{*this, "pessoa_bucket_uploaded_bytes_total", "Bytes written to the bucket."};
  counter downloaded_bytes{*this, "pessoa_bucket_downloaded_bytes_total", "Bytes read from the bucket."};

private:
  static constexpr const char* requests = "pessoa_bucket_requests_total";
  static constexpr const char* requests_about = "Requests to the bucket.";
};

class queued_store final : public object_store {
public:
  static constexpr size_t running_max = 16;

  queued_store(std::unique_ptr<object_store> store, std::shared_ptr<bucket_counters> counters,
               const clock& time);
  ~queued_store() override;
  queued_store(const queued_store&) = delete;
  queued_store& operator=(const queued_store&) = delete;

  // No answer is given after it has returned. Not from within an answer.
  void close();

  // Since when a request has been running, if none has been answered meanwhile. Large transfers are not expected to be quick, and
  // do not count.
  [[nodiscard]] std::optional<instant> silent_since() const;

  [[nodiscard]] std::string name() const override { return name_; }
  [[nodiscard]] std::optional<std::string> announced_expiry() const override;
  void create(std::string key, bytes content, answer<bool> done) override;
  void overwrite(std::string key, bytes content, answer<void> done) override;
  void read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) override;
  void list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) override;
  void remove(std::string key, answer<void> done) override;

private:
  class queue;

  std::string name_;
  std::unique_ptr<object_store> store_;
  std::shared_ptr<queue> queue_;
};

} // namespace pessoa::actors
