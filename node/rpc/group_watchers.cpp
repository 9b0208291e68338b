#include "node/rpc/group_watchers.hpp"

namespace pessoa::node {

std::shared_ptr<void> group_watchers::watch(const std::string& group, io_loop& loop,
                                            std::function<void()> changed) {
  auto callback = std::make_shared<std::function<void()>>(std::move(changed));
  std::lock_guard guard{mutex_};
  key entry{group, next_number_++};
  watchers_.emplace(entry, watcher{&loop, callback});
  return {callback.get(), [self = shared_from_this(), entry, callback](void*) {
            std::lock_guard removing{self->mutex_};
            self->watchers_.erase(entry);
          }};
}

void group_watchers::notify(const std::string& group) {
  std::lock_guard guard{mutex_};
  for (auto at = watchers_.lower_bound({group, 0}); at != watchers_.end() && at->first.first == group;
       at = watchers_.erase(at))
    at->second.loop->post([changed = at->second.changed] {
      if (auto wanted = changed.lock()) (*wanted)();
    });
}

} // namespace pessoa::node
