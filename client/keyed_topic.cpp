#include "pessoa/keyed_topic.hpp"

#include "client/cluster_state.hpp"
#include "client/rpc/key_calls.hpp"

namespace pessoa::client {

namespace {

// Calls back once: with shutting_down, if the connection is closed first.
template <class T>
class single_callback {
public:
  explicit single_callback(std::function<void(const result<T>&)> done) : done_(std::move(done)) {}
  single_callback(const single_callback&) = delete;
  single_callback& operator=(const single_callback&) = delete;
  ~single_callback() {
    if (!done_) return;
    error why{ec::shutting_down, "the cluster's connection was closed"};
    if (has_begun) why.category = error_category::unknown;
    done_(why);
  }
  void call(const result<T>& outcome) {
    if (done_) std::exchange(done_, nullptr)(outcome);
  }

  bool has_begun = false;

private:
  std::function<void(const result<T>&)> done_;
};

template <class T, class Ask>
void ask_without_waiting(const cluster::state& home, Ask ask, std::function<void(const result<T>&)> done) {
  auto callback = std::make_shared<single_callback<T>>(std::move(done));
  if (const auto may = home.begin_call(); !may) return callback->call(may.error());
  home.loop->post([core = home.core, callback = std::move(callback), ask = std::move(ask)] {
    if (core->stopped()) return;
    callback->has_begun = true;
    core->run(ask(*core).then([callback](const result<T>& outcome) { callback->call(outcome); }));
  });
}

auto getter(std::shared_ptr<key_calls> calls, std::string_view key) {
  return [calls = std::move(calls), key = std::string{key}](engine& core) {
    return calls->get(core, {key})
        .then([](result<key_calls::entries> found) -> result<std::optional<keyed_record>> {
          PESSOA_CHECK(found);
          return std::move(found->front());
        });
  };
}

auto appender(std::shared_ptr<key_calls> calls, std::string_view key, std::optional<int64_t> expected,
              std::vector<record> records) {
  auto append = std::make_shared<const conditional_append>(
      conditional_append{std::string{key}, expected, std::move(records)});
  return [calls = std::move(calls), append = std::move(append)](engine& core) {
    return calls->append_if(core, append);
  };
}

} // namespace

result<keyed_topic> keyed_topic::open(const cluster& cluster, std::string_view topic) {
  PESSOA_TRY(auto calls,
             cluster.internals()->wait<std::shared_ptr<key_calls>>(
                 [name = std::string{topic}](engine& core) { return key_calls::open(core, name); }));
  return keyed_topic{cluster, std::move(calls)};
}

std::string keyed_topic::id() const { return pessoa::to_string(calls_->id()); }

int32_t keyed_topic::partitions() const { return calls_->partitions(); }

result<std::optional<keyed_record>> keyed_topic::get(std::string_view key) const {
  return cluster_.internals()->wait<std::optional<keyed_record>>(getter(calls_, key));
}

void keyed_topic::get(std::string_view key,
                      std::function<void(const result<std::optional<keyed_record>>&)> done) const {
  ask_without_waiting(*cluster_.internals(), getter(calls_, key), std::move(done));
}

result<key_calls::entries> keyed_topic::get_many(std::vector<std::string> keys) const {
  return cluster_.internals()->wait<key_calls::entries>(
      [calls = calls_, keys = std::move(keys)](engine& core) { return calls->get(core, keys); });
}

result<history_page> keyed_topic::history(std::string_view key, int64_t from, size_t limit) const {
  return cluster_.internals()->wait<history_page>(
      [calls = calls_, key = std::string{key}, from, limit](engine& core) {
        return calls->history(core, key, from, limit);
      });
}

result<delivery> keyed_topic::append_if(std::string_view key, std::optional<int64_t> expected,
                                        std::vector<record> records) const {
  auto stored = cluster_.internals()->wait<delivery>(appender(calls_, key, expected, std::move(records)));
  if (stored || stored.error().code != ec::shutting_down) return stored;
  auto why = stored.error();
  why.category = error_category::unknown;
  return why;
}

void keyed_topic::append_if(std::string_view key, std::optional<int64_t> expected,
                            std::vector<record> records,
                            std::function<void(const result<delivery>&)> done) const {
  ask_without_waiting(*cluster_.internals(), appender(calls_, key, expected, std::move(records)),
                      std::move(done));
}

} // namespace pessoa::client
