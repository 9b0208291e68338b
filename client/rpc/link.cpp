#include "client/rpc/link.hpp"

#include "client/rpc/wire_words.hpp"
#include "schema/access/scram.hpp"
#include "schema/limits.hpp"
#include "schema/seams/transport_failure.hpp"
#include "schema/wire/convert.hpp"

#include <kj/debug.h>

namespace pessoa::client {

namespace {

constexpr uint16_t protocol_version = 1;
constexpr auto software = "pessoa-cpp " PESSOA_VERSION;
constexpr std::string_view version_before_0_6 = "0.1.0"; // of all those releases
constexpr int32_t feature_level_of_0_6 = 5;

capnp::ReaderOptions reader_options() {
  capnp::ReaderOptions options;
  // The limit holds for sent messages, too, which may have the largest batch. Each read of a pointer counts,
  // so there is room to read a reply more than once. The stream limits the size of received messages.
  options.traversalLimitInWords = 2 * rpc_request_bytes_max / sizeof(capnp::word);
  return options;
}

// An error that a promise chain carries in `refused_` meanwhile.
kj::Exception stopped() {
  return {kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString("refused")};
}

// Their answers lack fields, such as the marks of missed deletions, and a client would take that for good news.
error release_too_old(const std::vector<node_id>& nodes) {
  error why{ec::unsupported_version, "a release before 0.6 runs on " + node_names(nodes)};
  why.hint =
      "upgrade all nodes as CHANGELOG.md says; until then, use the programs and libraries of release 0.6";
  return why;
}

} // namespace

link::link(io_loop& loop, host_port address, link_role role, link_settings settings)
    : loop_(loop), address_(std::move(address)), address_text_(to_string(address_)), role_(role),
      settings_(std::move(settings)) {}

link::~link() noexcept = default;

std::shared_ptr<link> link::open(io_loop& loop, host_port address, link_role role,
                                 const link_settings& settings) {
  std::shared_ptr<link> made{new link{loop, std::move(address), role, settings}};
  made->dial();
  return made;
}

void link::dial() {
  auto limit = settings_.connect_timeout;
  auto dialled = connect_securely(loop_, settings_.login.transport, address_, limit)
                     .then([this](kj::Own<kj::AsyncIoStream> stream) { return log_in(kj::mv(stream)); });
  auto late =
      loop_.timer().afterDelay(limit.count() * kj::NANOSECONDS).then([this, limit]() -> kj::Promise<void> {
        auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(limit).count();
        refused_ =
            error{ec::disconnected, address_text_ + " did not answer the login within " + std::to_string(ms)
                                        + " ms; a node that waits for its cluster says why in its log"};
        return stopped();
      });
  work_ =
      dialled.exclusiveJoin(kj::mv(late))
          .then([this]() -> kj::Promise<void> {
            if (phase_ == phase::ended) return stopped();
            become(phase::ready);
            if (phase_ == phase::ended) return stopped(); // by a listener
            return rpc_->network->onDisconnect();
          })
          .then([this] { kill(explain_end(KJ_EXCEPTION(DISCONNECTED, "the node closed the connection"))); },
                [this](kj::Exception&& e) { kill(explain_end(e)); })
          .eagerlyEvaluate(nullptr);
}

kj::Promise<void> link::log_in(kj::Own<kj::AsyncIoStream> stream) {
  if (phase_ == phase::ended) return stopped();
  rpc_ = std::make_unique<connection>();
  rpc_->stream = guard_stream(kj::mv(stream), 2 * rpc_message_bytes_max, findings_);
  rpc_->network = kj::heap<capnp::TwoPartyVatNetwork>(*rpc_->stream, capnp::rpc::twoparty::Side::CLIENT,
                                                      reader_options());
  rpc_->system = capnp::makeRpcClient(*rpc_->network);
  capnp::MallocMessageBuilder message{8};
  auto vat = message.initRoot<capnp::rpc::twoparty::VatId>();
  vat.setSide(capnp::rpc::twoparty::Side::SERVER);
  auto& bootstrap =
      rpc_->bootstrap.emplace(KJ_ASSERT_NONNULL(rpc_->system).bootstrap(vat).castAs<wire::Bootstrap>());

  auto request = bootstrap.loginRequest();
  auto hello = request.initHello();
  hello.setProtocol(protocol_version);
  hello.setClientId(text(settings_.client_id));
  hello.setSoftware(software);
  if (!settings_.cluster.is_nil()) wire::write(settings_.cluster, hello.initClusterId());
  hello.setFollowsLeaders(true);
  const auto& login = settings_.login;
  std::shared_ptr<scram_client> scram;
  if (const auto digest = scram_digest(login.mechanism)) {
    scram = std::make_shared<scram_client>(*digest, login.user, login.password, to_hex(secure_random(18)));
    auto sasl = hello.getCredentials().initSasl();
    sasl.setMechanism(text(login.mechanism));
    sasl.setMessage(text(scram->first_message()).asBytes());
  } else if (!login.token_file.empty()) {
    const auto token = login.read_token();
    if (!token) return refuse(token.error());
    hello.getCredentials().setToken(text(*token));
  } else if (!login.mechanism.empty()) {
    auto plain = hello.getCredentials().initPassword();
    plain.setUser(text(login.user));
    plain.setPassword(text(login.password));
  }
  return request.send().then([this, scram](capnp::Response<wire::Bootstrap::LoginResults>&& answer) {
    auto done = scram && !answer.hasError() ? prove_password(answer, scram)
                                            : greeted<wire::Bootstrap::LoginResults::Reader>(answer);
    return done.attach(kj::mv(answer));
  });
}

kj::Promise<void> link::prove_password(wire::Bootstrap::LoginResults::Reader answer,
                                       const std::shared_ptr<scram_client>& scram) {
  const auto challenge = answer.getChallenge().asChars();
  const auto proof = scram->final_message({challenge.begin(), challenge.size()});
  if (!proof) return refuse(proof.error());
  auto request = answer.getNext().stepRequest();
  request.setMessage(text(*proof).asBytes());
  return request.send().then([this, scram](capnp::Response<wire::Login::StepResults>&& last) {
    const auto signature = last.getChallenge().asChars();
    const auto checked = scram->check_server({signature.begin(), signature.size()});
    auto done = checked || last.hasError() ? greeted<wire::Login::StepResults::Reader>(last)
                                           : refuse(checked.error());
    return done.attach(kj::mv(last));
  });
}

kj::Promise<void> link::refuse(error why) {
  why.message = address_text_ + ": " + why.message;
  refused_ = std::move(why);
  return stopped();
}

template <class Answer>
kj::Promise<void> link::greeted(Answer answer) {
  if (phase_ == phase::ended) return stopped();
  if (answer.hasError()) {
    auto why = error_of(answer.getError());
    if (why.code == ec::denied)
      why.hint = "check the client's login; pessoa user create prints the settings for a new user";
    return refuse(std::move(why));
  }
  auto welcome = answer.getWelcome();
  cluster_ = wire::read<cluster_id>(welcome.getClusterId());
  node_ = welcome.getNodeId();
  version_ = text(welcome.getVersion());
  index_ = metadata_index{welcome.getMetadataIndex()};
  if (version_ == version_before_0_6) return refuse(release_too_old({node_id{node_}}));
  if (welcome.getProtocol() > protocol_version || welcome.getProtocol() == 0) {
    refused_ = error{ec::unsupported_version,
                     address_text_ + " answers in protocol " + std::to_string(welcome.getProtocol())
                         + ", this client knows up to " + std::to_string(protocol_version)};
    return stopped();
  }
  if (!settings_.cluster.is_nil() && cluster_ != settings_.cluster) { // nodes check it too; never trust one
    refused_ = error{ec::wrong_cluster, address_text_ + " belongs to cluster " + pessoa::to_string(cluster_)
                                            + ", not to " + pessoa::to_string(settings_.cluster)};
    return stopped();
  }
  rpc_->session = answer.getSession();
  auto taken = take_capability();
  if (!settings_.is_first || !version_.starts_with("0.6.")) return taken;
  return check_other_nodes().then([taken = kj::mv(taken)]() mutable { return kj::mv(taken); });
}

// Unlike later ones, a node of 0.6 serves beside older nodes, and passes their answers on. None of them can join a cluster that
// has the level of 0.6.
kj::Promise<void> link::check_other_nodes() {
  return session().metadataRequest().send().then(
      [this](capnp::Response<wire::Session::MetadataResults>&& answer) -> kj::Promise<void> {
        if (answer.hasError()) return refuse(error_of(answer.getError()));
        if (answer.getMetadata().getFeatureLevel() >= feature_level_of_0_6) return kj::READY_NOW;
        std::vector<node_id> older;
        for (const auto node : answer.getMetadata().getNodes())
          if (node.getFeatureLevel() < feature_level_of_0_6) older.emplace_back(node.getId());
        if (older.empty()) return kj::READY_NOW;
        return refuse(release_too_old(older));
      });
}

kj::Promise<void> link::take_capability() {
  auto take = [this](auto&& answer) -> kj::Promise<void> {
    if (!answer.hasError()) return kj::READY_NOW;
    return refuse(error_of(answer.getError()));
  };
  switch (role_) {
  case link_role::produce: {
    // The id of an idempotent producer belongs to the producer, not to its connections: here only the right
    // to write.
    auto request = session().producerRequest();
    request.setIdempotent(false);
    return request.send().then([this, take](capnp::Response<wire::Session::ProducerResults>&& answer) {
      if (rpc_) rpc_->producer = answer.getProducer();
      return take(answer);
    });
  }
  case link_role::consume:
    return session().consumerRequest().send().then(
        [this, take](capnp::Response<wire::Session::ConsumerResults>&& answer) {
          if (rpc_) rpc_->consumer = answer.getConsumer();
          return take(answer);
        });
  case link_role::control:
    break;
  }
  // Not every client may administer: a refusal is reported when the capability is used.
  return session().adminRequest().send().then([this](capnp::Response<wire::Session::AdminResults>&& answer) {
    if (answer.hasError())
      admin_refused_ = error_of(answer.getError());
    else if (rpc_)
      rpc_->admin = answer.getAdmin();
  });
}

error link::explain_end(const kj::Exception& e) const {
  if (findings_->wrong) {
    auto why = *findings_->wrong;
    why.message = address_text_ + ": " + why.message;
    return why;
  }
  if (refused_) return *refused_;
  if (is_tls_refusal(e))
    return {ec::denied, address_text_ + ": " + e.getDescription().cStr(), failure_reason(e)};
  auto why = read_exception(e, address_text_);
  if (phase_ == phase::dialling && rpc_ && findings_->bytes == 0 && why.code == ec::disconnected)
    why = {ec::disconnected,
           address_text_ + " closed the connection without an answer: it may not be a port for clients"};
  if (phase_ == phase::dialling && why.category == error_category::unknown)
    why.category = error_category::refresh;
  return why;
}

void link::become(phase next) {
  phase_ = next;
  auto self = shared_from_this(); // a listener may let go of the last reference
  auto now = listeners_;
  for (auto& listener : now)
    listener();
}

void link::kill(error why) {
  if (phase_ == phase::ended) return;
  auto self = shared_from_this();
  if (phase_ == phase::dialling && why.category == error_category::unknown)
    why.category = error_category::refresh;
  failure_ = std::move(why);
  // Destroyed later, because this may run inside one of its own callbacks.
  struct remains {
    std::shared_ptr<link> self;
    std::unique_ptr<connection> rpc;
    kj::Maybe<kj::Promise<void>> work;
  };
  auto rest = std::make_shared<remains>(remains{self, std::move(rpc_), kj::mv(work_)});
  work_ = nullptr;
  loop_.post([rest] { rest->work = nullptr, rest->rpc = nullptr; });
  become(phase::ended);
  listeners_.clear();
}

namespace {

// An answer that was on its way when the link ended may lead to a further call.
template <class Pointer>
auto& still_connected(Pointer& rpc) {
  if (!rpc) kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the connection has ended"));
  return *rpc;
}

} // namespace

wire::Session::Client& link::session() { return KJ_ASSERT_NONNULL(still_connected(rpc_).session); }
wire::Admin::Client& link::admin() { return KJ_ASSERT_NONNULL(still_connected(rpc_).admin); }
wire::Producer::Client& link::producer() { return KJ_ASSERT_NONNULL(still_connected(rpc_).producer); }
wire::Consumer::Client& link::consumer() { return KJ_ASSERT_NONNULL(still_connected(rpc_).consumer); }

} // namespace pessoa::client
