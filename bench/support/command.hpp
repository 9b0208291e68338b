// The command line of a benchmark: its options, a usage text made from them, and its exit status.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace pessoa::bench {

struct option {
  std::string_view name; // empty: a positional argument
  // As the usage text shows it. Of a bool: the word that makes it true; empty for an option without a value.
  std::string_view value;
  std::variant<int*, int64_t*, double*, std::string*, bool*> into;

  void read(const char* word) const {
    if (auto* const* small = std::get_if<int*>(&into)) **small = std::atoi(word);
    if (auto* const* large = std::get_if<int64_t*>(&into)) **large = std::atoll(word);
    if (auto* const* real = std::get_if<double*>(&into)) **real = std::atof(word);
    if (auto* const* text = std::get_if<std::string*>(&into)) **text = word;
    if (auto* const* is = std::get_if<bool*>(&into)) **is = word == value;
  }
};

// Returns 1 and prints the reason if `body` throws, and otherwise its result.
inline int run_guarded(std::string_view name, const std::function<int()>& body) {
  try {
    return body();
  } catch (const std::exception& e) {
    std::fprintf(stderr, "%s: %s\n", std::string{name}.c_str(), e.what());
    return 1;
  }
}

// Returns 2 for a wrong command, 1 for a run that throws, and otherwise the result of `measure`.
inline int run(int argc, char** argv, const std::vector<option>& options,
               const std::function<bool()>& in_range, const std::function<int()>& measure) {
  std::string name = argv[0];
  name.erase(0, name.rfind('/') + 1);
  auto explain = [&](int status) {
    std::string text = "usage: " + name;
    for (auto& each : options)
      text += " [" + std::string{each.name} + (each.name.empty() || each.value.empty() ? "" : " ")
              + std::string{each.value} + "]";
    std::fprintf(stderr, "%s\n", text.c_str());
    return status;
  };
  auto positional = options.begin();
  for (int i = 1; i < argc; ++i) {
    std::string_view word = argv[i];
    if (!word.starts_with("-")) {
      positional =
          std::find_if(positional, options.end(), [](const option& each) { return each.name.empty(); });
      if (positional == options.end()) return explain(2);
      (positional++)->read(argv[i]);
      continue;
    }
    auto known =
        std::find_if(options.begin(), options.end(), [&](const option& each) { return each.name == word; });
    if (known == options.end()) return explain(word == "--help" ? 0 : 2);
    if (known->value.empty())
      known->read("");
    else if (++i < argc)
      known->read(argv[i]);
    else
      return explain(2);
  }
  if (!in_range()) return explain(2);
  return run_guarded(name, measure);
}

} // namespace pessoa::bench
