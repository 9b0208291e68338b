// DescribeLogDirs: the copies of partitions that this node has, leading or not, with their sizes. A node has
// one directory. Tools ask every node, and add up the answers.
#include "kafka/handlers/handlers.hpp"

#include <set>

namespace pessoa::kafka {

namespace {

using outcome = result<actors::partition_status>;
using topic_entry = describe_log_dirs_response::result::topic;

struct copies_of_topic {
  std::string name;
  std::vector<int32_t> partitions;
};

struct open_request {
  exchange x;
  std::vector<copies_of_topic> copies;
};

copies_of_topic copies_here(const actors::topic_route& route, const std::set<int32_t>* wanted) {
  copies_of_topic out{route.name, {}};
  for (size_t i = 0; i < route.partitions.size(); ++i)
    if (auto index = static_cast<int32_t>(i);
        route.partitions[i].hosted && (!wanted || wanted->contains(index)))
      out.partitions.push_back(index);
  return out;
}

std::vector<copies_of_topic> find_copies(const describe_log_dirs_request& asked,
                                         const actors::routing_snapshot& routes) {
  std::vector<copies_of_topic> out;
  auto add = [&](copies_of_topic found) {
    if (!found.partitions.empty()) out.push_back(std::move(found));
  };
  if (!asked.topics) {
    for (auto& [id, route] : routes.topics)
      add(copies_here(*route, nullptr));
    return out;
  }
  std::map<std::string_view, std::set<int32_t>> wanted; // each once, however often it stands in the request
  for (auto& topic : *asked.topics)
    wanted[topic.topic].insert(topic.partitions.begin(), topic.partitions.end());
  for (auto& [name, partitions] : wanted)
    if (auto* route = routes.find(name)) add(copies_here(*route, &partitions));
  return out;
}

answer describe(const open_request& r, kj::ArrayPtr<const outcome> statuses) {
  describe_log_dirs_response out;
  auto& directory = out.results.emplace_back();
  auto data = r.x.to().data();
  directory.log_dir = data.path;
  if (data.room) {
    directory.total_bytes = static_cast<int64_t>(data.room->total_bytes);
    directory.usable_bytes = static_cast<int64_t>(data.room->free_bytes);
  }
  size_t i = 0;
  for (auto& copies : r.copies) {
    topic_entry topic{copies.name, {}};
    for (auto index : copies.partitions) {
      auto& status = statuses[i++];
      if (!status) continue; // it has been closed meanwhile
      topic.partitions.push_back({index, static_cast<int64_t>(status->bytes), status->lag, false});
    }
    if (!topic.partitions.empty()) directory.topics.push_back(std::move(topic));
  }
  return reply(r.x, out);
}

} // namespace

template <>
kj::Promise<answer> describe_log_dirs_handler::handle(exchange x, describe_log_dirs_request asked) {
  auto routes = x.to().routes();
  auto r = std::make_shared<open_request>(open_request{std::move(x), find_copies(asked, *routes)});
  size_t count = 0;
  for (auto& copies : r->copies)
    count += copies.partitions.size();
  auto all = kj::heapArrayBuilder<kj::Promise<outcome>>(count);
  for (auto& copies : r->copies) {
    auto& partitions = routes->find(copies.name)->partitions;
    for (auto index : copies.partitions)
      all.add(r->x.to().copy_status(partitions[static_cast<size_t>(index)], {}));
  }
  return kj::joinPromises(all.finish()).then([r](kj::Array<outcome> statuses) {
    auto kept = std::make_shared<kj::Array<outcome>>(kj::mv(statuses));
    return in_room(r->x, [r, kept] { return describe(*r, *kept); });
  });
}

} // namespace pessoa::kafka
