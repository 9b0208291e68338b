// The orderly stop of a node: leaderships, clients, actors, links and the disk, in this order.
#include "node/wiring.hpp"

#include "actors/type_ids.hpp"
#include "node/http/http_server.hpp"
#include "node/peer/peer_links.hpp"
#include "node/rpc/rpc_listener.hpp"
#include "persistence/index/index_store.hpp"

#include <caf/send.hpp>

namespace pessoa::node {

void running_node::stop(std::function<void(result<void>)> on_stopped) {
  bool joined = false;
  {
    std::lock_guard life{life_mutex_};
    PESSOA_ASSERT(!stopping_);
    stopping_ = true;
    joined = services_.broker != nullptr;
  }
  if (!joined) return on_stopped({}); // nothing was begun
  auto then_actors = [this, on_stopped] {
    metric_handles_.clear();
    stop_actors(on_stopped);
  };
  auto then_clients = [this, then_actors] { stop_clients(then_actors); };
  hand_over([this, then_clients] {
    if (http_)
      http_->stop(then_clients);
    else
      then_clients();
  });
}

// Other nodes take over the partitions of this one while it still serves its clients and redirects them, so that clients have
// moved before their connections close. Without a majority of the voters no node can take over, and the stop goes on.
void running_node::hand_over(std::function<void()> done) {
  auto reply = actors::make_responder<metadata_index>(
      [this, done = std::move(done)](const result<metadata_index>& left) {
        if (!left) seams_.log->warn("node", "leadership was not handed over: " + to_string(left.error()));
        read_pool_->post(done);
      },
      {ec::shutting_down, "the broker had ended already"});
  caf::anon_send(services_.broker,
                 std::make_shared<actors::broker_leave>(actors::broker_leave{std::move(reply)}));
}

// Side by side: each may need its whole farewell.
void running_node::stop_clients(std::function<void()> done) {
  std::unique_lock life{life_mutex_};
  if (clients_ == stage::stopped) {
    life.unlock();
    return done();
  }
  after_clients_.push_back(std::move(done));
  if (std::exchange(clients_, stage::stopping) == stage::stopping) return;
  life.unlock();
  if (!rpc_.front().listener) return clients_stopped(); // all listeners start together
  auto left = std::make_shared<std::atomic<size_t>>(rpc_.size() + kafka_.size());
  auto one_ended = [this, left] {
    if (--*left == 0) clients_stopped();
  };
  for (auto& endpoint : kafka_)
    endpoint.listener->stop(one_ended);
  for (auto& endpoint : rpc_)
    endpoint.listener->stop(one_ended);
}

void running_node::clients_stopped() {
  std::unique_lock life{life_mutex_};
  clients_ = stage::stopped;
  auto waiting = std::exchange(after_clients_, {});
  life.unlock();
  for (auto& done : waiting)
    done();
}

void running_node::stop_actors(std::function<void(result<void>)> on_stopped) {
  auto reply = actors::make_responder<bool>(
      [this, on_stopped](const result<bool>& closed) {
        stop_peers([this, clean = closed.ok() && *closed, on_stopped] { finish_stop(clean, on_stopped); });
      },
      {ec::shutting_down, "the supervisor had ended already"});
  caf::anon_send(services_.supervisor,
                 std::make_shared<actors::node_stop>(actors::node_stop{std::move(reply)}));
}

void running_node::stop_peers(std::function<void()> done) { peers_->stop(std::move(done)); }

void running_node::finish_stop(bool clean, std::function<void(result<void>)> on_stopped) {
  read_pool_->post([this, clean, on_stopped] {
    stopped_ = true;
    auto flushed = commits_->flush();
    log_extents_->sync();
    indexes_->close();
    if (!flushed) return on_stopped(flushed.error());
    if (!clean) return on_stopped(error{ec::storage_failed, "not every log could be closed cleanly"});
    auto marked = [this] {
      std::lock_guard guard{directory_mutex_};
      return directory_->mark_clean_stop();
    };
    on_stopped(marked());
  });
}

} // namespace pessoa::node
