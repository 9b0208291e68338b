#include "simulations/workload/time_searcher.hpp"

#include "client/rpc/place_questions.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::sim {

void time_searcher::start() {
  process_.after(around(process_.of().random().workload, 200 * millisecond), [this] { search(); });
}

void time_searcher::search() {
  auto& random = process_.of().random().workload;
  auto places = history_.places();
  std::erase_if(places, [this](const place& at) {
    return std::ranges::count(topics_, at.topic) == 0 || history_.times(at).empty();
  });
  if (places.empty()) return start();
  const auto at = places[random.below(places.size())];
  const auto& times = history_.times(at);
  const auto read_end = times.rbegin()->first + 1;
  auto time = times.lower_bound(between(random, 0, read_end - 1))->second;
  time += between(random, -1, 1);
  process_.run(client::find_places(*process_.core(), {{{at.topic, at.partition}, client::at_time{time}}})
                   .then([=, this](const client::result<std::vector<client::place_found>>& found) {
                     if (found && !history_.is_damaged(at)) judge(at, time, found->front().offset, read_end);
                     start();
                   }));
}

void time_searcher::judge(const place& at, int64_t time, std::optional<int64_t> found, int64_t read_end) {
  // A deposed leader may lack the record.
  if (!found && process_.of().nodes().size() > 1) return;
  const auto answer = joined("a search for time ", time, " in ", at.topic, "[", at.partition, "] found ",
                             found ? joined("offset ", *found) : "nothing");
  for (const auto& [offset, its_time] : history_.times(at)) {
    if (offset == found && its_time < time)
      return process_.of().fail(check, joined(answer, ", which has time ", its_time));
    if (offset >= found.value_or(read_end)) return;
    if (its_time >= time && !history_.may_begin_at(at, offset + 1))
      return process_.of().fail(check, joined(answer, ", although offset ", offset, " has time ", its_time));
  }
}

} // namespace pessoa::sim
