// The present credentials of a login. Keys in a file are read again for each request. Temporary ones are renewed in the second
// half of their life, five minutes before their end at the earliest, and when the server refuses them.
//
// Thread-safe. One caller renews them; the others wait only if the last ones are of no use. No error repeats a credential.
#pragma once

#include "schema/http/aws_login.hpp"
#include "schema/seams/seams_posix.hpp"

#include <condition_variable>
#include <mutex>

namespace pessoa {

class credentials_source {
public:
  explicit credentials_source(aws_login login) : login_(std::move(login)) {}

  // Reads variables and files, but asks nobody. Error: invalid_argument.
  result<credential_plan> check();

  struct reading {
    s3_credentials credentials;
    std::string origin;  // for remedies
    std::string problem; // if not empty, why these are earlier ones
  };
  // May block while it asks for new ones. Errors: disconnected (it may pass); denied, invalid_config (a person must act).
  result<reading> current();

  // Takes the answer to a request with these credentials. True: it blames them, and current() can now give others.
  bool replaces_after(const http_response& answer, const s3_credentials& used);

  // A renewal that runs ends within a second.
  void cancel() { cancelled_ = true; }

private:
  static constexpr std::chrono::seconds pause_min{1}, pause_max{16};

  void renew(std::unique_lock<std::mutex>& lock);
  [[nodiscard]] bool has_expired() const;
  [[nodiscard]] bool is_due() const;

  const aws_login login_;
  const std::unique_ptr<clock> clock_ = make_system_clock();
  std::atomic<bool> cancelled_{false};
  std::mutex mutex_;
  std::condition_variable renewed_;
  std::optional<issued_credentials> last_;
  std::string origin_;
  bool were_issued_ = false, were_refused_ = false, is_renewing_ = false;
  std::optional<error> failure_; // of the last renewal
  timestamp renew_at_;           // of credentials that expire
  instant ask_at_{};             // the issuer is not asked earlier
  std::chrono::seconds pause_ = pause_min;
};

} // namespace pessoa
