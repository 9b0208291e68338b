#include "node/rpc/elsewhere.hpp"

#include "schema/limits.hpp"
#include "schema/seams/transport_failure.hpp"

#include <capnp/rpc-twoparty.h>

namespace pessoa::node {

namespace {

constexpr duration connect_deadline = std::chrono::seconds{2};
// Nothing is sent while the login waits, so no reset would tell that the other machine has lost its power meanwhile.
constexpr duration login_deadline = std::chrono::seconds{5};

capnp::ReaderOptions reader_options() {
  capnp::ReaderOptions options;
  options.traversalLimitInWords =
      2 * rpc_request_bytes_max / sizeof(capnp::word); // also bounds what may be sent
  return options;
}

} // namespace

struct other_node::connection {
  explicit connection(kj::Own<kj::AsyncIoStream> opened)
      : stream(kj::mv(opened)), network(*stream, capnp::rpc::twoparty::Side::CLIENT, reader_options()),
        rpc(capnp::makeRpcClient(network)) {}

  wire::Bootstrap::Client bootstrap() {
    capnp::MallocMessageBuilder message{8};
    auto vat = message.initRoot<capnp::rpc::twoparty::VatId>();
    vat.setSide(capnp::rpc::twoparty::Side::SERVER);
    return rpc.bootstrap(vat).castAs<wire::Bootstrap>();
  }

  kj::Own<kj::AsyncIoStream> stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
};

other_node::other_node(io_loop& loop, cluster_id cluster, std::string address,
                       const std::shared_ptr<transport_security>& security)
    : cluster_(cluster), address_(std::move(address)), session_(nullptr), end_(nullptr) {
  auto where = parse_host_port(address_);
  kj::Promise<kj::Own<kj::AsyncIoStream>> opened = nullptr;
  if (where)
    opened = connect_securely(loop, security, *where, connect_deadline);
  else
    opened = KJ_EXCEPTION(FAILED, "it has no address for clients");
  auto log_in_promptly = [this, &loop](kj::Own<kj::AsyncIoStream> stream) {
    return loop.timer().timeoutAfter(login_deadline.count() * kj::NANOSECONDS, log_in(kj::mv(stream)));
  };
  session_ = opened.then(kj::mv(log_in_promptly)).fork();
  end_ = session_.addBranch()
             .then([this](wire::Session::Client) { return connection_->network.onDisconnect(); })
             .then([this] { broken_ = true; }, [this](kj::Exception&&) { broken_ = true; })
             .fork();
}

other_node::~other_node() noexcept(false) = default;

kj::Promise<wire::Session::Client> other_node::log_in(kj::Own<kj::AsyncIoStream> stream) {
  connection_ = std::make_unique<connection>(kj::mv(stream));
  auto request = connection_->bootstrap().loginRequest();
  auto hello = request.initHello();
  hello.setClientId("node");
  hello.setSoftware("pessoa-node");
  wire::write(cluster_, hello.initClusterId()); // another cluster may have the address by now
  hello.setFollowsLeaders(true);
  hello.setRelayed(true);
  hello.getCredentials().setNone();
  return request.send().then(
      [](capnp::Response<wire::Bootstrap::LoginResults>&& answer) -> wire::Session::Client {
        if (answer.hasError()) {
          auto why = answer.getError().getMessage();
          kj::throwFatalException(KJ_EXCEPTION(FAILED, "it refused the login", why));
        }
        return answer.getSession();
      });
}

elsewhere::elsewhere(io_loop& loop, cluster_id cluster, std::shared_ptr<transport_security> security)
    : loop_(loop), cluster_(cluster), security_(std::move(security)) {}
elsewhere::~elsewhere() = default;

error elsewhere::no_answer(const std::string& address, bool reached, ec if_lost, const kj::Exception& cause) {
  return {reached ? if_lost : ec::leader_not_available,
          "the node at " + address + " " + (reached ? "did not answer: " : "cannot be reached: ")
              + cause.getDescription().cStr(),
          failure_reason(cause)};
}

std::shared_ptr<other_node> elsewhere::link_to(node_id node, const std::string& address) {
  auto& found = links_[node];
  if (!found || found->broken() || found->address() != address)
    found = std::make_shared<other_node>(loop_, cluster_, address, security_);
  return found;
}

std::shared_ptr<elsewhere> elsewhere_by_loop::on(io_loop& loop, cluster_id cluster) {
  std::lock_guard guard{mutex_};
  auto& known = made_[&loop];
  if (auto there = known.lock()) return there;
  auto made = std::make_shared<elsewhere>(loop, cluster, security_);
  known = made;
  return made;
}

void elsewhere_by_loop::note_location(node_id node, const std::string& advertised,
                                      const std::string& dialled) {
  const std::lock_guard guard{mutex_};
  locations_[node] = {advertised.substr(0, advertised.rfind(':')), dialled.substr(0, dialled.rfind(':'))};
}

std::string elsewhere_by_loop::locate(node_id node, const std::string& address) {
  const std::lock_guard guard{mutex_};
  const auto found = locations_.find(node);
  if (found == locations_.end() || !address.starts_with(found->second.advertised_host + ':')) return address;
  return found->second.dialled_host + address.substr(found->second.advertised_host.size());
}

} // namespace pessoa::node
