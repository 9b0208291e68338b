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
                          const std::function<result<void>()>& check) {
  published_results shown;
  failure_report failures;
  for (bool is_new_cache = true;;) {
    if (const auto checked = check(); !checked) return checked.error();
    const auto stepped = driver.advance();
    if (!stepped && !is_outdated(stepped.error())) return stepped.error();
    if (!stepped) driver.setup().say(stepped.error().message);
    is_new_cache = is_new_cache || !stepped;
    if (!stepped || !*stepped) continue;
    auto& cache = *driver.cache();
    failures.update(cache, driver.setup());
    if (cache.is_held()) continue;
    auto changes = cache.take_changes();
    if (std::exchange(is_new_cache, false)) changes = published_results{shown}.difference_to(cache);
    for (const auto& [key, value] : changes) {
      shown.note(key, value);
      publish(key, value);
    }
  }
}

} // namespace pessoa::view
