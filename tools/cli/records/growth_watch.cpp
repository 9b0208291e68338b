#include "tools/cli/records/growth_watch.hpp"

namespace pessoa::cli {

namespace {
constexpr std::chrono::seconds interval{2};
} // namespace

growth_watch::growth_watch(client::cluster cluster, std::vector<std::string> topics)
    : partitions_(topics.size()), request_(std::move(cluster), interval,
                                           [this, topics = std::move(topics)](const client::cluster& asked) {
                                             // Errors of the topic are reported by the reader.
                                             for (size_t i = 0; i < topics.size(); ++i)
                                               if (auto found = asked.topic(topics[i]))
                                                 partitions_[i] = found->partitions.size();
                                           }) {}

} // namespace pessoa::cli
