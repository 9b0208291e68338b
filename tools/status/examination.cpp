#include "tools/status/examination.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/units.hpp"
#include "schema/base/utf8.hpp"
#include "services/program/status.hpp"
#include "services/program/values.hpp"
#include "tools/status/next_command.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <iterator>
#include <utility>

namespace pessoa::status {

namespace {

std::string subject_text(const status_subject& subject) {
  constexpr size_t shown_bytes_max = 60;
  const auto shown = abbreviated(as_one_line(subject.name), shown_bytes_max);
  return subject.noun + " " + (shell_word(subject.name) == subject.name ? shown : "'" + shown + "'");
}

// Only a group's id can be so long, or have a zero byte.
bool fits_a_command(const std::string& name) {
  constexpr size_t word_bytes_max = 300;
  return name.find('\0') == std::string::npos && shell_word(name).size() <= word_bytes_max;
}

} // namespace

void part_findings::add(part_findings more) {
  std::move(more.findings.begin(), more.findings.end(), std::back_inserter(findings));
  group_owners.merge(more.group_owners);
}

std::chrono::milliseconds examination::patience() const {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  return std::max(left * 2 / 5, std::chrono::milliseconds{1});
}

status_finding examination::finding(status_severity severity, status_part part, std::string_view text,
                                    const command_words& next, std::string_view remedy) const {
  return {.severity = severity,
          .part = part,
          .message = as_one_line(text),
          .command = pessoa_command(next, connection_flags),
          .remedy = as_one_line(remedy)};
}

status_finding examination::finding(status_severity severity, const status_subject& about,
                                    std::string_view predicate, std::string_view remedy, int64_t size) const {
  return {severity,
          about.part,
          subject_text(about) + " " + as_one_line(predicate),
          fits_a_command(about.name) ? pessoa_command(about.details, about.name, connection_flags)
                                     : pessoa_command({about.details.front(), "list"}, connection_flags),
          about.name,
          size,
          {},
          as_one_line(remedy)};
}

status_finding examination::hidden(status_part part, std::string_view text) const {
  return {.severity = status_severity::hidden,
          .part = part,
          .message = as_one_line(text),
          .remedy = "ask an administrator for that right, or for the whole report"};
}

status_finding examination::unexamined(status_part part, const std::string& what, const client::error& why,
                                       const command_words& next) const {
  if (is_denial(why)) return hidden(part, "you may not see " + what + ": " + why.message);
  const auto cause = why.code == ec::shutting_down
                         ? "no answer within " + format_milliseconds(timeout.count())
                         : why.message;
  return finding(status_severity::unknown, part, what + " could not be examined: " + cause, next,
                 "mend the cluster's failures first; if it is only slow or distant, allow a longer timeout");
}

void unexamined_subjects::add(const status_subject& subject, const client::error& why) {
  // These errors have the subject's name.
  const auto key = is_denial(why) ? "denied" : why.code == ec::shutting_down ? "closed" : why.message;
  ++causes_.try_emplace(key, cause{subject, why}).first->second.count;
}

void unexamined_subjects::report(const examination& exam, const command_words& list,
                                 part_findings& into) const {
  for (const auto& [key, each] : causes_) {
    const auto others = each.count > 1 ? joined(" and ", program::format_count(each.count - 1), " more") : "";
    into.findings.push_back(
        exam.unexamined(each.first.part, subject_text(each.first) + others, each.why, list));
  }
}

bool is_denial(const client::error& why) { return program::status_of(why.code) == program::exit_denied; }

std::string as_one_line(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const bool is_space = c == ' ' || c == '\t' || c == '\n';
    if (!is_space || !out.ends_with(' ')) out += is_space ? ' ' : c;
  }
  return printable(out);
}

std::string counted_things(int64_t count, std::string_view thing) {
  return joined(program::format_count(static_cast<uint64_t>(count)), " ", thing, count == 1 ? "" : "s");
}

void for_each_in_parallel(size_t count, const std::function<void(size_t)>& task) {
  constexpr size_t threads_max = 32;
  std::atomic<size_t> next = 0;
  std::vector<std::future<void>> threads;
  while (threads.size() < std::min(count, threads_max))
    threads.push_back(std::async(std::launch::async, [&] {
      for (auto index = next++; index < count; index = next++)
        task(index);
    }));
  for (auto& thread : threads)
    thread.get();
}

} // namespace pessoa::status
