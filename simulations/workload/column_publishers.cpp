#include "simulations/workload/column_publishers.hpp"

namespace pessoa::sim {

namespace {

// Nodes do not parse the text.
client::published_columns columns_of(const std::string& publisher) {
  return {publisher, R"({"columns":[{"name":")" + publisher + R"(","type":"text"}]})"};
}

} // namespace

void column_publishers::start() {
  process_.after(around(process_.of().random().workload, 300 * millisecond), [this] {
    process_.run(
        process_.core()->topic(topic_).then([this](const client::result<client::known_topic>& found) {
          found ? publish(found->info) : start();
        }));
  });
}

void column_publishers::publish(const client::topic_info& topic) {
  const auto columns = columns_of(is_acknowledged_ ? "second" : "first");
  process_.run(client::publish_columns(*process_.core(), topic, columns)
                   .then([this](const client::result<bool>& done) {
                     if (done && is_acknowledged_) return fail("was replaced by another publisher");
                     is_acknowledged_ = is_acknowledged_ || done.ok();
                     is_acknowledged_ ? read() : start();
                   }));
}

void column_publishers::read() {
  process_.run(client::read_columns(*process_.core(), topic_)
                   .then([this](const client::result<client::found_columns>& found) {
                     if (found && !*found) return fail("was acknowledged, and is missing");
                     if (found && (*found)->json != columns_of("first").json)
                       return fail("is not the acknowledged one, but " + (*found)->json);
                     start();
                   }));
}

void column_publishers::fail(const std::string& why) {
  process_.of().fail(check, "the description of " + topic_ + " " + why);
}

} // namespace pessoa::sim
