#include "api/compaction_progress.hpp"

#include "api/rights.hpp"
#include "schema/base/joined.hpp"

#include <kj/vector.h>

namespace pessoa::api {

namespace {

using progress_answer = result<compaction_progress>;

compaction_progress silent_node(node_id node, const error& why) {
  return {{{remnant::outlook::waiting, "node", joined("node ", node, " has not answered: ", why.message),
            "start it, and it compacts its replicas by itself; or remove it from the cluster, and wipe its "
            "disk"}}};
}

} // namespace

kj::Promise<progress_answer> gather_compaction_progress(front& node, other_nodes& others,
                                                        const topic_id& topic) {
  if (auto allowed = permit(node, rights::compact_topic, topic); !allowed)
    return progress_answer{allowed.error()};
  const auto routes = node.routes();
  kj::Vector<kj::Promise<progress_answer>> asked;
  asked.add(node.local_compaction_progress(topic));
  for (const auto& [id, known] : routes->nodes)
    if (id != node.self() && node.who().protocol != client_protocol::relay)
      asked.add(others.find_compaction_progress(id, topic, routes->index)
                    .then([other = id](const progress_answer& answer) {
                      return answer ? answer : progress_answer{silent_node(other, answer.error())};
                    }));
  return kj::joinPromises(asked.releaseAsArray())
      .then([](const kj::Array<progress_answer>& parts) -> progress_answer {
        compaction_progress out;
        for (const auto& part : parts) {
          if (!part) return part.error();
          out.add(*part);
        }
        return out;
      });
}

} // namespace pessoa::api
