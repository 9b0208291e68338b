#include "node/rpc/call_timer.hpp"

namespace pessoa::node {

std::vector<timed_request> timed_methods(const capnp::InterfaceSchema& interface) {
  using enum timed_request;
  const std::map<std::string_view, timed_request> kinds{{"produce", produce},
                                                        {"produceRecords", produce},
                                                        {"produceMany", produce},
                                                        {"appendIf", produce},
                                                        {"fetch", fetch},
                                                        {"fetchRecords", fetch},
                                                        {"fetchMany", fetch},
                                                        {"work", fetch},
                                                        {"get", lookup},
                                                        {"history", lookup},
                                                        {"commit", commit_offsets},
                                                        {"sendOffsets", commit_offsets},
                                                        {"endTransaction", end_transaction}};
  std::vector<timed_request> out;
  for (const auto method : interface.getMethods()) {
    const auto found = kinds.find(method.getProto().getName().cStr());
    out.push_back(found != kinds.end() ? found->second : other);
  }
  return out;
}

} // namespace pessoa::node
