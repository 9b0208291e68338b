// Before the coordinator moves a queue back, the front reads the dead letters that the seek may revive. It does so for the queue,
// so the caller needs no right to their topic, and learns nothing of it.
#include "api/front.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

using queue_caller = std::function<kj::Promise<result<peer::queue_answer>>(peer::queue_request)>;

class letter_search {
public:
  letter_search(std::shared_ptr<const actors::routing_snapshot> routes,
                const protocol::queue_described& queue, protocol::seek_queue seek, queue_caller call)
      : routes_(std::move(routes)), seek_(std::move(seek)), call_(std::move(call)) {
    const auto name = queue.settings.find(dead_letter_topic_setting);
    const auto* target = name != queue.settings.end() ? routes_->find(name->second) : nullptr;
    for (const auto& [key, position] : seek_.positions) {
      const auto found = queue.partitions.find(key);
      if (found == queue.partitions.end() || !found->second.progress.may_revive_letters(position)) continue;
      const auto& progress = found->second.progress;
      seek_.letters[key].read_after = progress.letters;
      retries_[key] = progress.retries;
      if (target != nullptr) add_topic(target->id, progress.retries);
      add_topic(progress.letters.target, progress.retries);
      for (const auto& mark : progress.retries.marks)
        add_topic(mark.topic, progress.retries);
    }
  }

  [[nodiscard]] bool is_done() const { return unread_.empty(); }
  [[nodiscard]] bool may_miss_letters() const {
    return std::ranges::any_of(seek_.letters,
                               [](const auto& each) { return !each.second.read_after.intent.empty(); });
  }
  protocol::seek_queue take_seek() { return std::move(seek_); }

  // The search must outlive the promise.
  kj::Promise<result<void>> read_topics() {
    if (is_done()) return result<void>{};
    const auto next = unread_.extract(unread_.begin());
    const partition_key letters{next.key(), partition_id{0}};
    return call_(peer::find_bounds{letters})
        .then([this, letters,
               from = next.mapped()](const result<peer::queue_answer>& done) -> kj::Promise<result<void>> {
          if (!done) return unreadable(letters, done.error());
          const auto& bounds = std::get<peer::partition_bounds>(*done);
          if (bounds.high_watermark == no_offset)
            return unreadable(letters, {ec::not_leader, "its leader is not ready"});
          return read(letters, {std::max(from, bounds.log_start), bounds.high_watermark});
        });
  }

private:
  void add_topic(const topic_id& topic, const retry_state& retries) {
    if (routes_->find(topic) == nullptr) return;
    auto& from = unread_.try_emplace(topic, retries.mark_in(topic)).first->second;
    from = std::min(from, retries.mark_in(topic));
  }

  kj::Promise<result<void>> read(const partition_key& letters, letter_range left) {
    if (left.begin >= left.end) return read_topics();
    return call_(peer::list_letters{letters, left.begin})
        .then([this, letters, left](const result<peer::queue_answer>& done) -> kj::Promise<result<void>> {
          if (!done) return unreadable(letters, done.error());
          const auto& listed = std::get<peer::letters_listed>(*done);
          if (listed.next <= left.begin)
            return unreadable(letters, {ec::overloaded, "its records have not arrived yet"});
          for (const auto& letter : listed.letters)
            keep(letters.topic, letter);
          return read(letters, {listed.next, left.end});
        });
  }

  void keep(const topic_id& letter_topic, const peer::letters_listed::letter& letter) {
    const auto* topic = routes_->find(letter.topic);
    const auto own = topic != nullptr ? retries_.find({topic->id, letter.partition}) : retries_.end();
    if (own != retries_.end() && letter.record >= offset{0} && own->second.series == letter.series
        && !own->second.has_retried(letter_topic, letter.at))
      seek_.letters[own->first].by_topic[letter_topic].push_back({letter.at, letter.record});
  }

  // Clients repeat the seek at `overloaded`, and would look for another coordinator at the leader's error.
  [[nodiscard]] result<void> unreadable(const partition_key& letters, const error& why) const {
    const bool passes =
        why.retriable() || why.category() == error_category::unknown || why.code == ec::offset_out_of_range;
    return error{passes ? ec::overloaded : why.code,
                 joined("the queue was not moved, because its dead letters in topic ",
                        pessoa::quoted(routes_->find(letters.topic)->name),
                        " cannot be read: ", why.message)};
  }

  std::shared_ptr<const actors::routing_snapshot> routes_;
  protocol::seek_queue seek_;
  queue_caller call_;
  std::map<partition_key, retry_state> retries_; // of the partitions whose letters are needed
  std::map<topic_id, offset> unread_;            // dead-letter topics, from there on
};

} // namespace

kj::Promise<result<protocol::group_answer>> front::send_seek(const protocol::share_request& request,
                                                             int attempts) {
  using outcome = result<protocol::group_answer>;
  static constexpr duration letters_pause = std::chrono::milliseconds{50};
  return send_to_group(request.group, protocol::share_request{request.group, protocol::describe_queue{}})
      .then([this, request, attempts](const outcome& done) -> kj::Promise<outcome> {
        // A seek replaces a progress that cannot be read.
        if (!done && done.error().code != ec::corrupt_data) return outcome{done.error()};
        const auto* queue = done ? &std::get<protocol::queue_described>(*done) : nullptr;
        if (queue == nullptr || queue->workers > 0) return send_to_group(request.group, request);
        auto search =
            std::make_shared<letter_search>(routes(), *queue, std::get<protocol::seek_queue>(request.what),
                                            [this, group = request.group](peer::queue_request what) {
                                              return send_queue_call({group, std::move(what)});
                                            });
        if (search->may_miss_letters() && attempts > 1)
          return after(letters_pause).then([this, request, attempts] {
            return send_seek(request, attempts - 1);
          });
        if (!search->is_done() && routes()->feature_level < level_with_safe_defaults)
          return outcome{seek_needs_upgrade()};
        return search->read_topics().then(
            [this, request, search](const result<void>& read) -> kj::Promise<outcome> {
              if (!read) return outcome{read.error()};
              return send_to_group(request.group,
                                   protocol::share_request{request.group, search->take_seek(),
                                                           request.first_settings, request.first_chooser});
            });
      });
}

} // namespace pessoa::api
