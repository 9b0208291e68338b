// Counts the memory of a query by purpose, and stops the query at a limit.
#pragma once

#include "pessoa/error.hpp"

#include <deque>

namespace pessoa::sql {

// Thrown for whatever stops a query under every policy for bad records.
struct query_failure {
  query_failure(ec code, std::string message, std::string remedy) : why(code, std::move(message)) {
    why.hint = std::move(remedy);
  }
  explicit query_failure(client::error given) : why(std::move(given)) {}
  client::error why;
};

class memory_budget {
public:
  class account {
  public:
    account(memory_budget& of, std::string purpose, std::string remedy)
        : budget_(of), purpose_(std::move(purpose)), remedy_(std::move(remedy)) {}

    // Throws query_failure with overloaded, which names the largest account.
    void grow(size_t bytes);
    void shrink(size_t bytes);
    void resize(size_t from, size_t to) { to > from ? grow(to - from) : shrink(from - to); }
    void clear() { shrink(bytes_); }

  private:
    memory_budget& budget_;
    std::string purpose_, remedy_;
    size_t bytes_ = 0;
  };

  // `how_to_raise` ends each remedy: "or raise --memory".
  memory_budget(size_t bytes_max, std::string how_to_raise)
      : bytes_max_(bytes_max), how_to_raise_(std::move(how_to_raise)) {}
  memory_budget(const memory_budget&) = delete;
  memory_budget& operator=(const memory_budget&) = delete;

  [[nodiscard]] size_t bytes_max() const { return bytes_max_; }
  // It lives as long as the budget.
  account& open(std::string purpose, std::string remedy) {
    return accounts_.emplace_back(*this, std::move(purpose), std::move(remedy));
  }

private:
  size_t bytes_max_, bytes_ = 0;
  std::string how_to_raise_;
  std::deque<account> accounts_;
};

// Of a node of std::map or std::set, beside its content.
inline constexpr size_t tree_node_bytes = 48;

} // namespace pessoa::sql
