#include "node/security/node_security.hpp"

#include "node/security/audit_log.hpp"
#include "node/security/tolerated_callers.hpp"
#include "schema/base/crypto.hpp"
#include "schema/seams/seams_posix.hpp"
#include "schema/tls/certificate_warnings.hpp"
#include "schema/tls/tls_endpoint.hpp"

#include <arpa/inet.h>
#include <condition_variable>
#include <fcntl.h>
#include <filesystem>
#include <ifaddrs.h>
#include <thread>
#include <unistd.h>

namespace pessoa::node {

namespace {

constexpr std::chrono::seconds reload_interval{5};
constexpr size_t waiting_hashes_max = 64;

// Its own names and addresses, those that it advertises, and those of tls-names.
std::vector<std::string> certificate_hosts(const node_settings& settings) {
  std::set<std::string> hosts{"localhost",
                              settings.host,
                              settings.listen.host,
                              settings.advertise.host,
                              settings.kafka_advertise.host,
                              settings.http_advertise.host};
  hosts.insert(settings.tls_names.begin(), settings.tls_names.end());
  for (const auto& listen : {settings.kafka_listen, settings.http_listen})
    if (listen) hosts.insert(listen->host);
  for (const auto* named : {&settings.listeners, &settings.kafka_listeners})
    for (const auto& listener : *named)
      hosts.insert({listener.listen.host, listener.advertise.host});
  std::array<char, 256> text{};
  if (::gethostname(text.data(), text.size() - 1) == 0) hosts.insert(text.data());
  ifaddrs* interfaces = nullptr;
  if (::getifaddrs(&interfaces) == 0) {
    for (const auto* each = interfaces; each != nullptr; each = each->ifa_next) {
      const int family = each->ifa_addr != nullptr ? each->ifa_addr->sa_family : AF_UNSPEC;
      if (family == AF_INET)
        hosts.insert(::inet_ntop(family, &reinterpret_cast<const sockaddr_in*>(each->ifa_addr)->sin_addr,
                                 text.data(), text.size()));
      if (family == AF_INET6)
        hosts.insert(::inet_ntop(family, &reinterpret_cast<const sockaddr_in6*>(each->ifa_addr)->sin6_addr,
                                 text.data(), text.size()));
    }
    ::freeifaddrs(interfaces);
  }
  for (const auto* none : {"", "0.0.0.0", "::"})
    hosts.erase(none);
  return {hosts.begin(), hosts.end()};
}

// The names that the operator has told clients to dial.
std::vector<std::string> advertised_hosts(const node_settings& settings) {
  std::set<std::string> hosts{settings.advertise.host, settings.kafka_advertise.host};
  for (const auto* named : {&settings.listeners, &settings.kafka_listeners})
    for (const auto& listener : *named)
      hosts.insert(listener.advertise.host);
  hosts.erase("");
  return {hosts.begin(), hosts.end()};
}

// Whole or not at all, and never over another one.
result<void> write_new_secret(const std::string& path) {
  const auto text = cluster_secret::generate() + '\n';
  auto draft = path + ".XXXXXX";
  const int file = ::mkostemp(draft.data(), O_CLOEXEC);
  const int folder =
      ::open(std::filesystem::absolute(path).parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool done = file >= 0 && ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size())
                    && ::fsync(file) == 0 && ::link(draft.c_str(), path.c_str()) == 0 && ::fsync(folder) == 0;
  const auto reason = std::generic_category().message(errno);
  if (file >= 0) ::unlink(draft.c_str());
  for (const int descriptor : {file, folder})
    if (descriptor >= 0) ::close(descriptor);
  if (!done) return {ec::invalid_config, "cannot write the secret to " + path + ": " + reason};
  return {};
}

struct security_files {
  tls::pem_text secret, certificate, key, authorities, token_keys;
  friend bool operator==(const security_files&, const security_files&) = default;
};

// Each is reloaded on its own, so that one broken file does not keep the old contents of another in use.
enum class security_part : uint8_t { secrets, credential, authorities, token_keys };
constexpr std::array security_parts{security_part::secrets, security_part::credential,
                                    security_part::authorities, security_part::token_keys};

std::string name_of(security_part part) {
  constexpr std::array names{"secrets", "certificate and key", "client authorities", "token keys"};
  return names.at(static_cast<size_t>(part));
}

result<void> read_if_named(const std::string& path, tls::pem_text& into) {
  if (path.empty()) return {};
  PESSOA_TRY(into, tls::read_pem_file(path));
  return {};
}

result<void> read_part(const node_settings& settings, security_part part, security_files& into) {
  if (part == security_part::secrets) return read_if_named(settings.secret_file, into.secret);
  if (part == security_part::authorities)
    return read_if_named(settings.tls_client_authorities, into.authorities);
  if (part == security_part::token_keys) return read_if_named(settings.oauth_keys, into.token_keys);
  PESSOA_CHECK(read_if_named(settings.tls_certificate, into.certificate));
  return read_if_named(settings.tls_key, into.key);
}

class file_security final : public node_security {
public:
  file_security(node_settings settings, log_sink& log) : settings_(std::move(settings)), log_(log) {}
  ~file_security() override { stop(); }
  KJ_DISALLOW_COPY(file_security);

  result<void> start() {
    security_files files;
    files.secret = {"PESSOA_SECRET", settings_.secret};
    for (const auto part : security_parts)
      PESSOA_CHECK(read_part(settings_, part, files));
    PESSOA_CHECK(use(std::move(files)));
    reloader_ = std::thread{[this] { reload_until_stopped(); }};
    return {};
  }

  void stop() override {
    std::unique_lock lock{mutex_};
    is_stopped_ = true;
    const auto hashing = std::move(hashing_);
    lock.unlock();
    stopped_.notify_all();
    if (reloader_.joinable()) reloader_.join();
    if (has_audit_log_) audit_log_->stop_answering();
  }

  [[nodiscard]] std::shared_ptr<transport_security> transport() const override { return endpoint_; }
  int64_t certificate_expiry() override { return endpoint_->expiry(); }
  std::string authorities() override { return endpoint_->authorities(); }
  std::string nonce() override { return to_hex(secure_random(18)); }
  std::string decoy_key() override {
    const std::lock_guard lock{mutex_};
    return decoy_key_;
  }

  std::shared_ptr<const protocol::token_policy> token_policy() override {
    const std::lock_guard lock{mutex_};
    return tokens_;
  }

  [[nodiscard]] bool is_enforcing() const override { return !endpoint_->allows_plaintext(); }
  void set_enforcing(bool enforcing) override { endpoint_->allow_plaintext(!enforcing); }
  duration quiet_for() override { return tolerated_.quiet_for(clock_->now()); }
  void note_time_to_enforce(std::optional<duration> left) override {
    enforces_in_ms_ = left ? *left / std::chrono::milliseconds{1} : -1;
  }

  node_security_status status(int32_t self) override {
    return {.node = self,
            .mode = is_enforcing() ? security_mode::enforcing : security_mode::permissive,
            .answered = true,
            .tolerated = tolerated_.list(clock_->now()),
            .enforce_after_ms = settings_.enforce_after / std::chrono::milliseconds{1},
            .enforces_in_ms = enforces_in_ms_};
  }

  result<void> begin_audit_log() override {
    if (settings_.audit_log == "off") return {};
    PESSOA_TRY(audit_log_,
               open_audit_log(
                   settings_.audit_log.empty() ? settings_.data + "/audit.log" : settings_.audit_log, log_));
    has_audit_log_ = true;
    return {};
  }

  void audit(const api::caller& who, const api::audit_event& event) override {
    if (event.outcome == api::audit_event::verdict::tolerated)
      tolerated_.note(who, event.reason, clock_->now());
    if (has_audit_log_) audit_log_->record(who, event);
  }

  void audit_change(const api::caller& who, const std::string& action,
                    actors::responder_ptr<bool> synced) override {
    if (!has_audit_log_) return synced->answer(true);
    audit_log_->record_change(who, action, std::move(synced));
  }

  void run_costly(std::function<void()> work) override {
    const std::lock_guard lock{mutex_};
    if (is_stopped_ || waiting_hashes_ >= waiting_hashes_max) return;
    ++waiting_hashes_;
    hashing_->post(std::move(work), [this] { --waiting_hashes_; });
  }

private:
  // After an error, the former files stay in use.
  result<void> use(security_files files) {
    PESSOA_TRY(const auto secret, cluster_secret::parse(files.secret.text, files.secret.origin));
    std::shared_ptr<protocol::token_policy> tokens;
    if (!settings_.oauth_keys.empty()) {
      PESSOA_TRY(auto keys, protocol::parse_key_set(files.token_keys.text, files.token_keys.origin));
      tokens = std::make_shared<protocol::token_policy>(
          protocol::token_policy{settings_.oauth_issuer, settings_.oauth_audience, std::move(keys)});
    }
    PESSOA_CHECK(endpoint_->replace(
        {secret, true, certificate_hosts(settings_), files.certificate, files.key, files.authorities}));
    warn_of_new_certificates(files);
    loaded_ = std::move(files);
    const std::lock_guard lock{mutex_};
    decoy_key_ = hmac(digest_kind::sha256, secret.keys().front(), "pessoa decoy salts");
    tokens_ = std::move(tokens);
    return {};
  }

  void warn_of_new_certificates(const security_files& files) {
    if (files.certificate != loaded_.certificate)
      for (const auto& warning :
           tls::check_server_certificate(files.certificate, advertised_hosts(settings_)))
        log_.warn("security", warning);
    if (files.authorities != loaded_.authorities)
      for (const auto& warning : tls::check_client_authorities(files.authorities))
        log_.warn("security", warning);
  }

  result<void> reload(security_part part) {
    auto files = loaded_;
    PESSOA_CHECK(read_part(settings_, part, files));
    if (files == loaded_) return {};
    PESSOA_CHECK(use(std::move(files)));
    log_.info("security", "the " + name_of(part) + " were reloaded");
    return {};
  }

  void reload_until_stopped() {
    std::map<security_part, std::string> reported;
    for (std::unique_lock lock{mutex_};
         !stopped_.wait_for(lock, reload_interval, [this] { return is_stopped_; }); lock.lock()) {
      lock.unlock();
      for (const auto part : security_parts) {
        const auto done = reload(part);
        const auto problem = done ? "" : done.error().message;
        if (!done && problem != reported[part])
          log_.warn("security", problem + "; the former " + name_of(part) + " stay in use");
        reported[part] = problem;
      }
    }
  }

  const node_settings settings_;
  log_sink& log_;
  const std::shared_ptr<tls::endpoint> endpoint_ = std::make_shared<tls::endpoint>();
  security_files loaded_;
  std::atomic<size_t> waiting_hashes_{0};
  const std::unique_ptr<clock> clock_ = make_system_clock();
  tolerated_callers tolerated_;
  std::atomic<int64_t> enforces_in_ms_{-1};
  std::unique_ptr<audit_log> audit_log_;
  std::atomic<bool> has_audit_log_{false};
  std::mutex mutex_; // for the next five
  std::condition_variable stopped_;
  bool is_stopped_ = false;
  std::string decoy_key_;
  std::shared_ptr<const protocol::token_policy> tokens_;
  std::unique_ptr<thread_pool> hashing_ = make_thread_pool(1, "pessoa-login");
  std::thread reloader_;
};

} // namespace

result<std::shared_ptr<node_security>> load_node_security(const node_settings& settings, bool founds,
                                                          log_sink& log) {
  const auto& path = settings.secret_file;
  if (std::error_code trouble; !path.empty() && !std::filesystem::exists(path, trouble) && !trouble) {
    if (!founds)
      return error{
          ec::invalid_config,
          "there is no secret file " + path
              + ": copy it from another node, or make one for all founders with 'pessoa security secret'"};
    PESSOA_CHECK(write_new_secret(path));
    log.info("security", "wrote a new secret to " + path
                             + ": other nodes need a copy, and it makes its holder an administrator");
  }
  auto out = std::make_shared<file_security>(settings, log);
  PESSOA_CHECK(out->start());
  return std::shared_ptr<node_security>{std::move(out)};
}

} // namespace pessoa::node
