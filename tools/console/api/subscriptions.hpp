// The callers that follow topics. Those at a topic's end share its feed, and the others take turns to catch up.
//
// A subscriber holds its cursor and at most one piece of output. Pieces above a few KiB share a budget.
#pragma once

#include "node/stream/byte_budget.hpp"
#include "tools/console/api/record_stream.hpp"
#include "tools/console/api/sessions.hpp"
#include "tools/console/api/topic_feed.hpp"
#include "tools/console/http/workers.hpp"

namespace pessoa::console {

// Thread-safe. No subscription is asked for a piece after its end.
class subscription_hub {
public:
  subscription_hub();
  ~subscription_hub();

  // Requires: the scan follows, and has no limits. Error: overloaded.
  client::result<std::shared_ptr<subscription>> subscribe(const std::shared_ptr<session>& caller,
                                                          scan_request wanted, record_scan scan,
                                                          read_options options);

private:
  class subscriber;
  using feed_name = std::pair<const session*, std::string>; // with the topic's id

  client::result<std::shared_ptr<topic_feed>>
  find_feed(const std::shared_ptr<session>& caller, const std::string& topic, const std::string& topic_id);

  std::shared_ptr<node::byte_budget> subscribers_, scans_, pieces_;
  // A turn in the second may wait for the cluster or for a registry.
  workers quick_turns_{2}, slow_turns_{8};
  std::mutex mutex_;
  std::map<feed_name, std::shared_ptr<topic_feed>> feeds_;
  std::stop_source stop_;
  std::list<std::future<void>> feed_threads_; // end first: they start turns
};

} // namespace pessoa::console
