// A statement's text and tokens. PostgreSQL's parser folds names to lower case and shortens them, so their spelling is
// taken from here.
#pragma once

#include "pessoa/error.hpp"
#include "services/sql/parser/syntax.hpp"

namespace pessoa::sql {

// invalid_argument, with the line and column, that part of the statement, and the remedy as its hint.
client::error explain(const refusal& why, const statement& refused);

class statement_text {
public:
  struct token {
    size_t position = 0;
    std::string_view text;
    bool is_reserved = false; // a keyword that cannot be a name
  };

  // `tokens` has no comments, and borrows from `text`.
  statement_text(std::string_view text, std::vector<token> tokens)
      : text_(text), tokens_(std::move(tokens)) {}

  // The next name at or after `position` that the parser gives as `folded`. Moves `position` behind it.
  [[nodiscard]] std::string spelling(std::string_view folded, size_t& position) const;
  // The name that ends the item of a select list which begins at `position`.
  [[nodiscard]] std::string alias_spelling(std::string_view folded, size_t position) const;
  // The first token at or after `position` with this text, in lower case; 0 if there is none.
  [[nodiscard]] size_t find(std::string_view word, size_t position = 0) const;
  // The first parenthesis at or after `position` that follows this name; `position` if there is none.
  [[nodiscard]] size_t find_list_after(std::string_view folded, size_t position) const;
  [[nodiscard]] std::string_view token_at(size_t position) const;
  [[nodiscard]] const std::vector<token>& tokens() const { return tokens_; }

  // For a syntax error at that position.
  [[nodiscard]] std::string suggest_form(size_t position) const;

private:
  [[nodiscard]] std::vector<token>::const_iterator first_from(size_t position) const;

  std::string_view text_;
  std::vector<token> tokens_;
};

} // namespace pessoa::sql
