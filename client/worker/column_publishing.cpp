#include "client/worker/column_publishing.hpp"

#include "client/rpc/column_calls.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"

namespace pessoa::client {

namespace {

result<std::string> warning_of_offer(const result<bool>& published, const std::string& topic,
                                     const std::string& publisher) {
  if (published) return std::string{};
  const auto& why = published.error();
  if (why.code != ec::invalid_argument) return why;
  if (why.reason != error_reason::described_by_another)
    return "the columns of topic " + topic
           + " are not described, so its readers guess their types: " + why.message;
  return why.message + ", so readers do not get those of " + publisher
         + "; if that description is outdated, run " + cited(command_for("topic columns", topic, "--remove"))
         + ", and start this again";
}

kj::Promise<result<std::string>> offer_on_loop(engine& core, const std::string& topic,
                                               const published_columns& columns) {
  return core.topic(topic).then(
      [&core, topic, columns](const result<known_topic>& known) -> kj::Promise<result<std::string>> {
        if (!known) return result<std::string>{known.error()};
        return publish_columns(core, known->info, columns)
            .then([topic, publisher = columns.publisher](const result<bool>& published) {
              return warning_of_offer(published, topic, publisher);
            });
      });
}

} // namespace

pending<std::string> offer_columns(cluster_access& cluster, const std::string& topic,
                                   const published_columns& columns) {
  return cluster.call<std::string>(
      [topic, columns](engine& core) { return offer_on_loop(core, topic, columns); });
}

} // namespace pessoa::client
