#include "actors/archive/object_sweeper.hpp"

#include "schema/probes.hpp"

namespace pessoa::actors {

object_sweeper::object_sweeper(const archive_context& context, const object_chain& chain)
    : context_(context), chain_(chain), pause_(context.bucket().settings().interval) {}

void object_sweeper::advance() {
  const auto& newest = chain_.newest();
  if (running_ || newest == nullptr || newest->first == 0 || !pause_.is_over(context_.now())) return;
  const bool same =
      newest_ != nullptr && newest_->first == newest->first && newest_->abandoned == newest->abandoned;
  if (same && (context_.now() - began_) / intervals_per_sweep < context_.bucket().settings().interval) return;
  if (!context_.access().may_upload) return;
  running_ = true;
  newest_ = newest;
  began_ = context_.now();
  list_after(protocol::object_key(context_.archive, context_.key, newest_->first));
}

void object_sweeper::list_after(const std::string& key) {
  context_.bucket().store().list(protocol::partition_folder(context_.archive, context_.key), key,
                                 object_store::listed_max,
                                 context_.then<object_listing>([this](result<object_listing> page) {
                                   if (!page) return finish(page.error());
                                   page_ = std::move(*page);
                                   next_ = 0;
                                   delete_next();
                                 }));
}

void object_sweeper::delete_next() {
  const auto folder = protocol::partition_folder(context_.archive, context_.key);
  while (next_ < page_.objects.size()) {
    const auto& key = page_.objects[next_++].key;
    const auto number = protocol::number_of_key(folder, key);
    if (!number || !protocol::is_dead(*number, *newest_)) continue;
    PESSOA_PROBE("dead_object_deleted");
    return context_.bucket().store().remove(key, context_.then<void>([this](const result<void>& removed) {
      removed ? delete_next() : finish(removed);
    }));
  }
  page_.more ? list_after(page_.objects.back().key) : finish({});
}

void object_sweeper::finish(const result<void>& outcome) {
  running_ = false;
  page_ = {};
  failure_ = outcome ? std::nullopt : std::optional{outcome.error()};
  if (outcome) return pause_.reset();
  newest_ = nullptr;
  pause_.begin(context_.now());
}

} // namespace pessoa::actors
