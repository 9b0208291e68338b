#include "services/view/view_follower.hpp"

#include "schema/base/joined.hpp"
#include "services/view/reconciliation.hpp"

namespace pessoa::view {

namespace {

class failure_report {
public:
  void update(const view_cache& cache, const view_setup& setup) {
    const auto first = cache.failures().empty() ? std::string{} : describe_failure(cache);
    const bool has_more = setup.skips_bad_rows && cache.failures().size() > count_;
    count_ = cache.failures().size();
    if (std::exchange(first_, first) == first && !has_more) return;
    if (first.empty()) return setup.say("no row is bad any more");
    if (setup.skips_bad_rows)
      return setup.warn(joined("bad rows left out: ", count_, ", among them ", first));
    const auto hold = describe_hold(cache);
    setup.warn(joined(hold.message, "; ", hold.hint));
  }

private:
  std::string first_;
  size_t count_ = 0;
};

} // namespace

client::error follow_view(view_driver& driver, const sql::view::publisher& publish,
                          const std::function<result<void>()>& check) try {
  sql::memory_budget memory{driver.setup().memory_bytes, "or raise --memory"};
  sql::state_store store{nullptr, 0};
  published_results shown{store, memory.open("the keys of the results", "filter with WHERE")};
  failure_report failures;
  for (bool is_new_cache = true;;) {
    if (const auto checked = check(); !checked) return checked.error();
    const auto stepped = driver.advance();
    if (!stepped && !is_outdated(stepped.error())) return stepped.error();
    is_new_cache = is_new_cache || !stepped;
    if (!stepped || !*stepped) continue;
    auto& cache = *driver.cache();
    failures.update(cache, driver.setup());
    if (cache.is_held()) continue;
    if (std::exchange(is_new_cache, false)) shown.find_difference(cache);
    cache.take_changes([&](std::string_view key, std::optional<std::string_view> value) {
      shown.note(key, value);
      publish(key, value);
      return true;
    });
  }
} catch (const sql::query_failure& failure) {
  return failure.why;
}

} // namespace pessoa::view
