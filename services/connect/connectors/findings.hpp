// Collects what a check finds, each problem and note once.
#pragma once

#include "pessoa/connect/connector.hpp"

#include <algorithm>

namespace pessoa::connect {

// True if there is no problem.
template <class T>
bool add_problem(check_report& report, const result<T>& outcome) {
  if (outcome) return true;
  const auto is_same = [&](const error& other) { return other.message == outcome.error().message; };
  if (std::ranges::none_of(report.problems, is_same)) report.problems.push_back(outcome.error());
  return false;
}

inline void add_note(check_report& report, const std::string& note) {
  if (std::ranges::count(report.notes, note) == 0) report.notes.push_back(note);
}

} // namespace pessoa::connect
