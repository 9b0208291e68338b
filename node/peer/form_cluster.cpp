#include "node/peer/form_cluster.hpp"

#include "node/peer/handshake.hpp"
#include "node/peer/link_room.hpp"
#include "protocol/forming/founding.hpp"
#include "schema/base/shell_word.hpp"

namespace pessoa::node {

namespace {

class forming final : public doorkeeper {
public:
  using outcome = result<cluster_entry>;

  forming(io_loop& loop, random_source& random, forming_request request)
      : loop_(loop), random_(random), request_(std::move(request)),
        list_(address_texts(request_.join.addresses)),
        rules_(list_, request_.join.process, now() + request_.listen_first) {
    shared_->limits = request_.join.limits;
    shared_->door = this;
    stream_listener_options options;
    options.connections = shared_->limits.connections;
    options.security = shared_->limits.security;
    const std::shared_ptr<io_loop> borrowed{std::shared_ptr<void>{}, &loop};
    listener_ =
        stream_listener::start(std::move(request_.socket), {borrowed}, make_peer_protocol(shared_), options);
  }
  ~forming() noexcept override { shared_->door = nullptr; }

  kj::Promise<outcome> run() {
    rules_.begin_round();
    round_ = request_.join.addresses;
    const auto members = rules_.members(now());
    if (list_.empty() && !members.empty()) return finish(refuse_second_cluster(members.front()));
    for (const auto& member : members)
      if (auto address = parse_host_port(member); address && std::ranges::count(list_, member) == 0)
        round_.push_back(*address);
    hopeful_ = false;
    refusal_.reset();
    return ask(0);
  }

  void greet(incoming_lane& who, const wire::link_hello& hello) override {
    if (!hello.cluster.is_nil()) {
      if (auto address = reachable(hello.address, who.peer()); !address.empty())
        rules_.called_by_member(address, now());
      return who.dismiss({ec::not_found, "this is a node with an empty data directory"});
    }
    if (!hello.forming) return who.dismiss({ec::leader_not_available, "this node has no cluster yet"});
    if (hello.founder && hello.process != request_.join.process) rules_.answered_founder();
    who.answer_join(wire::link_empty{request_.join.process, list_});
  }
  void gone(incoming_lane&) override {}
  void turned_away(const std::string&, const error&) override {}

private:
  [[nodiscard]] instant now() const { return request_.time->now(); }

  // One after the other, because every member that is asked reserves a node id.
  kj::Promise<outcome> ask(size_t index) {
    if (index == round_.size()) return end_round();
    wire::link_hello hello;
    hello.forming = true;
    hello.founder = rules_.is_first();
    rules_.begin_request();
    return ask_to_join(loop_, round_[index], request_.join, hello, shared_->traffic)
        .then([this, index](join_answer answer) -> kj::Promise<outcome> {
          if (auto* entry = std::get_if<cluster_entry>(&answer)) {
            if (rules_.may_join()) return finish(std::move(*entry));
            answer = error{ec::leader_not_available, "it belongs to a cluster, and is asked again"};
          }
          note(index, answer);
          return ask(index + 1);
        });
  }

  void note(size_t index, const join_answer& answer) {
    const bool listed = index < list_.size();
    if (const auto* empty = std::get_if<wire::link_empty>(&answer)) {
      if (listed) rules_.heard_empty(index, empty->process, empty->list);
      hopeful_ = hopeful_ || empty->process != request_.join.process;
      return;
    }
    const auto& why = std::get<error>(answer);
    if (listed) rules_.heard_other(index, why.message);
    hopeful_ = hopeful_ || may_pass(why);
    if (!refusal_)
      refusal_ = error{why.code, to_string(round_[index]) + " refused this node: " + why.message, why.reason};
  }

  kj::Promise<outcome> end_round() {
    const auto obstacle = rules_.obstacle(now());
    if (!obstacle) return finish(cluster_entry{cluster_id{draw_uuid(random_)}, node_id{1}, {}});
    if (!list_.empty() && !hopeful_ && rules_.members(now()).empty())
      return finish(refusal_.value_or(error{
          ec::invalid_argument,
          "--join names only this node: add the other nodes, or leave --join out for a cluster of one"}));
    if (!list_.empty() && std::exchange(logged_, *obstacle) != *obstacle)
      request_.log->info("node", "waiting to join or found a cluster: " + *obstacle);
    return pause_between_rounds(loop_, random_).then([this] { return run(); });
  }

  static error refuse_second_cluster(const std::string& member) {
    return {ec::cluster_exists,
            "the node at " + member
                + " expects a member of its cluster at this address, and --new would "
                  "create a second cluster. To take the member's place: pessoa start --join "
                + shell_word(member)};
  }

  // From here on no caller hears "empty".
  outcome finish(outcome result) {
    shared_->door = nullptr;
    listener_.reset();
    return result;
  }

  io_loop& loop_;
  random_source& random_;
  forming_request request_;
  const std::vector<std::string> list_;
  protocol::founding rules_;
  const std::shared_ptr<link_shared> shared_ = std::make_shared<link_shared>();
  std::unique_ptr<stream_listener> listener_;
  std::string logged_;

  std::vector<host_port> round_; // the list, then the members that have called
  bool hopeful_ = false;         // another node may answer differently in a later round
  std::optional<error> refusal_; // the first of this round
};

} // namespace

std::shared_ptr<void> form_cluster(io_loop& loop, random_source& random, forming_request request,
                                   std::function<void(result<cluster_entry>)> done) {
  PESSOA_ASSERT(request.join.process != 0 && request.socket);
  return run_attempt<forming>(
      loop, [&loop, &random, request] { return kj::heap<forming>(loop, random, request); }, std::move(done));
}

} // namespace pessoa::node
