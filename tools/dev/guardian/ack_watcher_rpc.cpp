#include "schema/base/endian.hpp"
#include "schema/wire/convert.hpp"
#include "tools/dev/guardian/ack_watcher.hpp"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include <map>

namespace pessoa::dev {

namespace {

class rpc_ack_watcher final : public ack_watcher {
public:
  // A message begins with its count of segments less one, and the words of each.
  [[nodiscard]] std::optional<size_t> message_size(byte_view beginning) const override {
    constexpr size_t segments_max = 512, word = sizeof(capnp::word);
    if (beginning.size() < word) return word;
    const size_t segments = size_t{load_le<uint32_t>(beginning.data())} + 1;
    if (segments > segments_max) return std::nullopt;
    size_t size = (segments / 2 + 1) * word;
    if (beginning.size() < size) return size;
    for (size_t i = 1; i <= segments; ++i)
      size += word * load_le<uint32_t>(beginning.data() + i * sizeof(uint32_t));
    return size > watched_bytes_max ? std::nullopt : std::optional{size};
  }

  void on_request(byte_view message) override {
    with_message(message, [&](capnp::rpc::Message::Reader in) {
      if (in.isCall()) on_call(in.getCall());
    });
  }

  std::vector<acked_topic> on_answer(byte_view message) override {
    std::vector<acked_topic> out;
    with_message(message, [&](capnp::rpc::Message::Reader in) {
      if (in.isReturn()) out = on_return(in.getReturn());
    });
    return out;
  }

private:
  enum method : uint16_t { produce = 0, produce_records = 1, produce_many = 2 }; // ordinals of Producer

  struct open_call {
    method called;
    std::vector<topic_id> topics; // of each request
  };

  // A malformed message is the node's to refuse.
  template <class Use>
  static void with_message(byte_view message, Use use) {
    auto aligned = kj::heapArray<capnp::word>(message.size() / sizeof(capnp::word));
    std::memcpy(aligned.asBytes().begin(), message.data(), message.size());
    (void)kj::runCatchingExceptions([&] {
      capnp::FlatArrayMessageReader reader{aligned};
      use(reader.getRoot<capnp::rpc::Message>());
    });
  }

  void on_call(capnp::rpc::Call::Reader call) {
    if (call.getInterfaceId() == capnp::typeId<wire::ProduceOutcomes::Rest>()
        && call.getTarget().isImportedCap())
      if (auto rest = rests_.extract(call.getTarget().getImportedCap()))
        calls_[call.getQuestionId()] = std::move(rest.mapped());
    if (call.getInterfaceId() != capnp::typeId<wire::Producer>() || call.getMethodId() > produce_many) return;
    open_call made{static_cast<method>(call.getMethodId()), {}};
    const auto add = [&](auto request) { made.topics.push_back(wire::read<topic_id>(request.getTopic())); };
    const auto content = call.getParams().getContent();
    if (made.called == produce)
      add(content.getAs<wire::Producer::ProduceParams>().getRequest());
    else if (made.called == produce_records)
      add(content.getAs<wire::Producer::ProduceRecordsParams>().getRequest());
    else
      for (auto request : content.getAs<wire::Producer::ProduceManyParams>().getRequests())
        add(request);
    calls_[call.getQuestionId()] = std::move(made);
  }

  std::vector<acked_topic> on_return(capnp::rpc::Return::Reader answer) {
    auto found = calls_.extract(answer.getAnswerId());
    if (!found || !answer.isResults()) return {};
    auto& call = found.mapped();
    std::vector<acked_topic> out;
    const auto add = [&](auto outcome, size_t index) {
      if (!outcome.hasError() && index < call.topics.size())
        out.push_back({"", to_string(call.topics[index])});
    };
    const auto content = answer.getResults().getContent();
    if (call.called == produce)
      add(content.getAs<wire::Producer::ProduceResults>(), 0);
    else if (call.called == produce_records)
      add(content.getAs<wire::Producer::ProduceRecordsResults>(), 0);
    else
      for (auto outcome : content.getAs<wire::ProduceOutcomes>().getOutcomes())
        add(outcome, outcome.getIndex());
    for (auto rest : answer.getResults().getCapTable())
      if (rest.isSenderHosted()) rests_[rest.getSenderHosted()] = call;
    return out;
  }

  std::map<uint32_t, open_call> calls_; // by question
  std::map<uint32_t, open_call> rests_; // by the export of ProduceOutcomes.rest
};

} // namespace

std::unique_ptr<ack_watcher> watch_rpc_acks() { return std::make_unique<rpc_ack_watcher>(); }

} // namespace pessoa::dev
