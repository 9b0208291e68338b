#include "actors/notices.hpp"

#include <algorithm>

namespace pessoa::actors {

namespace {

std::string_view kind_of(std::string_view subject) { return subject.substr(0, subject.find('/')); }

} // namespace

void notice_board::note(notice what, instant now, duration lasts) {
  const std::lock_guard lock{mutex_};
  std::erase_if(entries_, [now](const auto& each) { return each.second.end <= now; });
  if (!entries_.contains(what.subject)) {
    const auto is_same_kind = [&what](const auto& each) {
      return kind_of(each.first) == kind_of(what.subject);
    };
    if (static_cast<size_t>(std::ranges::count_if(entries_, is_same_kind)) >= notices_per_kind_max) return;
    if (*log_ != nullptr)
      (*log_)->warn("notice", what.remedy.empty() ? what.message : what.message + ": " + what.remedy);
  }
  auto subject = what.subject;
  entries_.insert_or_assign(std::move(subject), entry{std::move(what), now + lasts});
}

void notice_board::clear(const std::string& subject) {
  const std::lock_guard lock{mutex_};
  entries_.erase(subject);
}

std::vector<notice> notice_board::current(instant now) const {
  const std::lock_guard lock{mutex_};
  std::vector<notice> out;
  for (const auto& [subject, each] : entries_)
    if (now < each.end) out.push_back(each.what);
  return out;
}

} // namespace pessoa::actors
