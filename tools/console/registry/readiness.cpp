#include "tools/console/registry/readiness.hpp"

#include "client/rpc/credentials.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/text.hpp"
#include "schema/host_port.hpp"
#include "schema/seams/transport_failure.hpp"
#include "schema/seams/transport_security.hpp"

#include <kj/vector.h>

#include <future>
#include <memory>
#include <utility>

namespace pessoa::console::rest {

namespace {

client::error handshake_error(const kj::Exception& e) {
  const std::string cause = e.getDescription().cStr();
  if (!is_tls_refusal(e)) return {ec::disconnected, cause};
  return client::with_remedy(
      ec::denied, "cannot connect to the cluster: " + cause,
      "for a secured cluster, set ssl.ca.location to what 'pessoa security authority' prints; "
      "for an open one, give no secret and no security settings");
}

// Tries all nodes at once, so that a hung one delays nothing. The first success cancels the others. Requires: a node.
kj::Promise<client::result<void>> shake_hands(io_loop& loop,
                                              const std::shared_ptr<transport_security>& security,
                                              const std::vector<host_port>& nodes) {
  constexpr std::chrono::seconds timeout{3};
  struct race {
    kj::Own<kj::PromiseFulfiller<client::result<void>>> outcome;
    size_t pending_count = 0;
    client::error worst;
    kj::Vector<kj::Promise<void>> attempts;
  };
  auto decided = kj::newPromiseAndFulfiller<client::result<void>>();
  auto state = kj::heap<race>();
  state->outcome = kj::mv(decided.fulfiller);
  state->pending_count = nodes.size();
  for (const auto& node : nodes)
    state->attempts.add(connect_securely(loop, security, node, timeout)
                            .then([&all = *state](kj::Own<kj::AsyncIoStream>) {
                              all.outcome->fulfill(client::result<void>{});
                            })
                            .eagerlyEvaluate([&all = *state](kj::Exception&& e) {
                              if (all.worst.code != ec::denied) all.worst = handshake_error(e);
                              if (--all.pending_count == 0)
                                all.outcome->fulfill(client::result<void>{all.worst});
                            }));
  return decided.promise.attach(kj::mv(state));
}

// The service has no login of its own. A node would record an attempt without one as a caller to refuse, so only TLS is tried.
client::result<void> check_secured_cluster(client::settings settings, io_loop& loop) {
  PESSOA_CHECK(settings.set_all({{"security.protocol", "ssl"}, {"sasl.mechanism", "PLAIN"}}));
  PESSOA_TRY(const auto credentials, client::load_credentials(settings));
  std::vector<host_port> nodes;
  for (const auto& address : split_at(settings.get("bootstrap.servers").value(), ',')) {
    PESSOA_TRY(const auto node, parse_host_port(address));
    nodes.push_back(node);
  }
  const auto outcome = std::make_shared<std::promise<client::result<void>>>();
  auto done = outcome->get_future();
  loop.post([&loop, security = credentials.transport, nodes, outcome] {
    shake_hands(loop, security, nodes)
        .then([outcome](const client::result<void>& shaken) { outcome->set_value(shaken); })
        .detach([outcome](kj::Exception&& e) { outcome->set_value(handshake_error(e)); });
  });
  return done.get();
}

client::result<void> check_open_cluster(session_store& sessions) {
  const auto shared = sessions.find({});
  const auto info = shared ? (*shared)->cluster.info() : shared.error();
  if (info) return {};
  return info.error();
}

} // namespace

client::result<void> check_cluster(session_store& sessions, io_loop& loop) {
  return sessions.needs_login() ? check_secured_cluster(sessions.settings(), loop)
                                : check_open_cluster(sessions);
}

client::result<bool> await_cluster(program::console& term, session_store& sessions, io_loop& loop,
                                   const program::interrupts& signals) {
  constexpr std::chrono::milliseconds pause{500};
  for (bool has_warned = false;;) {
    const auto checked = check_cluster(sessions, loop);
    if (checked) return true;
    auto why = checked.error();
    if (why.code == ec::denied && !sessions.needs_login()) why.hint = secured_cluster_remedy;
    if (why.code != ec::disconnected && why.code != ec::timed_out && why.code != ec::shutting_down
        && !why.retriable())
      return why;
    if (!std::exchange(has_warned, true)) term.warn("not ready until the cluster answers: " + why.message);
    if (!signals.wait_for(pause)) return false;
  }
}

} // namespace pessoa::console::rest
