#include "tools/console/api/sessions.hpp"

#include "client/access_control.hpp"
#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "schema/internal_topics.hpp"
#include "schema/tls/certificates.hpp"
#include "schema/tls/tls_endpoint.hpp"
#include "services/program/state_topics.hpp"
#include "services/reports/state_json.hpp"

namespace pessoa::console {

namespace {

using steady = std::chrono::steady_clock;

constexpr size_t large_list_topics = 1000;
constexpr std::chrono::seconds list_age_max{5};

// Callers wait for their answers, and many consumers share the console's memory.
const std::map<std::string, std::string> client_limits{{"client.id", "pessoa-console"},
                                                       {"default.api.timeout.ms", "8000"},
                                                       {"socket.connection.setup.timeout.ms", "3000"},
                                                       {"delivery.timeout.ms", "30000"},
                                                       {"max.block.ms", "30000"},
                                                       {"buffer.memory", "17825792"},
                                                       {"max.request.size", "17825792"},
                                                       {"fetch.max.bytes", "1048576"},
                                                       {"max.partition.fetch.bytes", "524288"}};

// Serializers should hear of an unreachable cluster before they give up.
const std::map<std::string, std::string> registry_limits{
    {"client.id", "pessoa-registry"}, {"default.api.timeout.ms", "5000"}, {"request.timeout.ms", "5000"}};

// Only the certificate authority is derived from the secret.
result<std::string> authorities_of_secret(const client::settings& given) {
  tls::pem_text text{"the cluster's secret", given.get("cluster.secret").value()};
  if (const auto path = given.get("cluster.secret.file").value(); !path.empty()) {
    PESSOA_TRY(text, tls::read_pem_file(path));
  }
  if (text.text.empty()) return std::string{};
  PESSOA_TRY(const auto secret, cluster_secret::parse(text.text, text.origin));
  std::string pem;
  for (const auto& key : secret.keys())
    pem += tls::to_pem(tls::derive_authority(key).chain.front().get());
  return pem;
}

// Keyed, so that neither the memory nor the time of a look-up reveals credentials.
std::string session_key(const std::string& credentials) {
  static const auto key = secure_random(32);
  return hmac(digest_kind::sha256, key, credentials);
}

std::string token_in(const request& from) {
  if (const auto given = from.header("authorization"); lower_case(given).starts_with("bearer "))
    return given.substr(7);
  const auto prefix = session_store::cookie_name(from) + '=';
  for (auto cookie : split_at(from.header("cookie"), ';'))
    if (cookie.erase(0, cookie.find_first_not_of(' ')).starts_with(prefix))
      return cookie.substr(prefix.size());
  return {};
}

client::error login_needed(std::string why) {
  return client::with_remedy(
      ec::denied, std::move(why),
      "log in as a user of the cluster, as in curl -u NAME; 'pessoa user create' makes one");
}

} // namespace

std::vector<client::topic_info> as_topic_infos(const std::vector<topic_row>& rows) {
  std::vector<client::topic_info> out;
  for (const auto& row : rows) {
    auto& topic = out.emplace_back();
    topic.name = row.name;
    topic.id = row.id;
    topic.mirror = row.is_mirror;
    topic.restoring = row.is_restoring;
    if (row.is_compacted) topic.config["cleanup.policy"] = "compact";
    for (size_t i = 0; row.is_mirror && i < row.partitions; ++i)
      topic.partitions.emplace_back().index = static_cast<int32_t>(i);
  }
  return out;
}

client::result<topic_rows> session::topics() {
  const std::lock_guard lock{topics_mutex_};
  if (topics_ && steady::now() < topics_expire_at_) return topics_;
  // The full list of a large cluster takes tens of megabytes, so sessions take turns.
  static std::mutex listing;
  const std::lock_guard turn{listing};
  const auto began = steady::now();
  PESSOA_TRY(const auto all, cluster.topics());
  const program::state_topics state{all};
  std::vector<topic_row> rows;
  for (const auto& topic : all) {
    auto& row = rows.emplace_back(
        topic_row{topic.name, topic.id, topic.partitions.size(), reports::replicas_of(topic)});
    row.is_internal = is_hidden_topic(topic.name) || state.owner_of(topic.name).has_value();
    row.is_mirror = topic.mirror;
    row.is_restoring = topic.restoring;
    row.is_compacted = client::is_compacted(topic);
    for (const auto& partition : topic.partitions) {
      row.leaderless += partition.leader < 0 ? 1 : 0;
      row.under_replicated += partition.isr.size() < partition.replicas.size() ? 1 : 0;
    }
  }
  const bool is_large = rows.size() >= large_list_topics;
  topics_ = std::make_shared<const std::vector<topic_row>>(std::move(rows));
  topics_expire_at_ =
      is_large ? steady::now() + std::min<steady::duration>(4 * (steady::now() - began), list_age_max)
               : began;
  const std::lock_guard stale{stale_topics_mutex_};
  stale_topics_ = is_large ? topics_ : nullptr;
  return topics_;
}

topic_rows session::stale_topics() {
  const std::lock_guard lock{stale_topics_mutex_};
  return stale_topics_;
}

void session::forget_topics() {
  const std::lock_guard lock{topics_mutex_};
  topics_.reset();
}

client::result<client::producer> session::producer() {
  const std::lock_guard lock{producer_mutex_};
  if (!producer_) {
    PESSOA_TRY(producer_, client::producer::create(cluster));
  }
  return *producer_;
}

client::result<client::keyed_topic> session::keyed_topic(const std::string& name) {
  PESSOA_TRY(const auto opened, client::keyed_topic::open(cluster, name));
  const std::lock_guard lock{producer_mutex_};
  auto& kept = keyed_topics_.try_emplace(name, opened).first->second;
  if (kept.id() != opened.id() || kept.partitions() != opened.partitions()) kept = opened;
  return kept;
}

result<std::unique_ptr<session_store>> session_store::make(const program::target& to, service served) {
  const auto given = program::settings_for(to);
  auto store = std::make_unique<session_store>();
  auto& settings = store->settings_;
  store->served_ = served;
  settings.set_all(client_limits).value();
  if (served == service::registry) settings.set_all(registry_limits).value();
  for (const auto* key :
       {"bootstrap.servers", "cluster.id", "ssl.ca.location", "ssl.ca.pem", "sasl.mechanism"})
    if (given.changed().contains(key)) settings.set(key, given.get(key).value()).value();
  PESSOA_TRY(const auto authorities, authorities_of_secret(given));
  if (!authorities.empty() && !given.changed().contains("ssl.ca.pem"))
    settings.set("ssl.ca.pem", authorities).value();
  store->needs_login_ = !authorities.empty() || given.get("security.protocol").value() != "plaintext";
  if (store->needs_login_) settings.set("security.protocol", "sasl_ssl").value();
  return store;
}

std::string session_store::cookie_name(const request& from) {
  return "pessoa_session_" + from.local_address.substr(from.local_address.rfind(':') + 1);
}

client::result<std::shared_ptr<session>> session_store::find(const request& from) {
  if (!needs_login_) return open({}, {}, {});
  if (const auto given = from.header("authorization"); lower_case(given).starts_with("basic ")) {
    const auto pair = parse_base64(given.substr(6)).value_or("");
    const auto colon = pair.find(':');
    if (colon == std::string::npos)
      return login_needed("the Basic credentials are not NAME:PASSWORD in base64");
    return open(session_key("basic " + pair), pair.substr(0, colon), pair.substr(colon + 1));
  }
  if (served_ == service::registry)
    return login_needed("this cluster is secured, and the request has no Basic credentials");
  const auto token = token_in(from);
  if (auto found = look_up(session_key("token " + token))) return found;
  return login_needed(token.empty() ? "this cluster is secured" : "the session has expired");
}

client::result<std::string> session_store::log_in(const std::string& user, const std::string& password) {
  const auto token = to_hex(secure_random(32));
  PESSOA_CHECK(open(session_key("token " + token), user, password));
  return token;
}

void session_store::log_out(const request& from) {
  const std::lock_guard lock{mutex_};
  if (auto ended = sessions_.extract(session_key("token " + token_in(from))))
    ended.mapped().of->cluster.close();
}

bool session_store::drop_if_revoked(const std::shared_ptr<session>& denied) {
  if (!needs_login_) return false;
  // Every user may ask this.
  if (const auto info = denied->cluster.info(); info || info.error().code != ec::denied) return false;
  const std::lock_guard lock{mutex_};
  std::erase_if(sessions_, [&](const auto& each) { return each.second.of == denied; });
  return true;
}

void session_store::close() {
  const std::lock_guard lock{mutex_};
  for (auto& [key, each] : sessions_)
    each.of->cluster.close();
}

std::shared_ptr<session> session_store::look_up(const std::string& key) {
  const std::lock_guard lock{mutex_};
  if (needs_login_)
    std::erase_if(sessions_, [](const auto& each) { return steady::now() - each.second.used_at > idle_max; });
  const auto found = sessions_.find(key);
  if (found == sessions_.end()) return nullptr;
  found->second.used_at = steady::now();
  return found->second.of;
}

// The user with the most sessions gives one up, so no user can keep another out, or take another's last session.
bool session_store::make_room(const std::string& user) {
  if (sessions_.size() < sessions_max) return true;
  std::map<std::string, int> counts{{user, 1}}; // with the new session
  for (const auto& [key, each] : sessions_)
    ++counts[each.of->user];
  const auto oldest = std::ranges::min_element(sessions_, {}, [&](const auto& each) {
    const auto& owner = each.second.of->user;
    return std::tuple{-counts[owner], served_ == service::console && owner != user, each.second.used_at};
  });
  // Each request to a registry has the password, so its user only logs in again; requests that are under way go on.
  if (served_ == service::console) {
    if (counts[oldest->second.of->user] == 1) return false;
    oldest->second.of->cluster.close();
  }
  sessions_.erase(oldest);
  return true;
}

client::result<std::shared_ptr<session>> session_store::open(const std::string& key, const std::string& user,
                                                             const std::string& password) {
  if (auto found = look_up(key)) return found;
  auto settings = settings_;
  if (needs_login_
      && (user.empty() || password.empty()
          || !settings.set_all({{"sasl.username", user}, {"sasl.password", password}})))
    return login_needed("a login needs a name and a password");
  auto connected = client::cluster::connect(settings);
  if (!connected && connected.error().code == ec::denied && needs_login_)
    return login_needed("the name or the password is wrong");
  if (!connected) return connected.error();
  bool may_alter = !needs_login_;
  if (needs_login_ && served_ == service::console) {
    const auto verdict = client::access_control{*connected}.check(
        {"User:" + user, resource_kind::cluster, std::string{cluster_resource}, false,
         access_operation::alter, false, "127.0.0.1"});
    may_alter = verdict && verdict->allowed;
  }
  const std::lock_guard lock{mutex_};
  if (!sessions_.contains(key) && !make_room(user))
    return client::with_remedy(ec::overloaded, "64 other users have a session",
                               "try again later: a session ends after 30 idle minutes");
  return sessions_
      .try_emplace(
          key, entry{std::make_shared<session>(*connected, user, may_alter, known_schemas_), steady::now()})
      .first->second.of;
}

} // namespace pessoa::console
