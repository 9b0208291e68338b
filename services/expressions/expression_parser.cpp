#include "services/expressions/expression_parser.hpp"

#include "schema/topic_config.hpp"
#include "services/expressions/expression_tokens.hpp"

#include <algorithm>

namespace pessoa::expressions {

namespace {

// From the loosest to the tightest.
enum binding : uint8_t {
  binds_nothing,
  binds_or,
  binds_and,
  binds_not,
  binds_equality,
  binds_order,
  binds_bits,
  binds_sum,
  binds_product,
  binds_member,
  binds_collate,
  binds_sign
};

bool is_listed(std::string_view word, std::string_view list) {
  return list.find(" " + std::string{word} + " ") != list.npos;
}

binding binding_of(std::string_view infix) {
  static constexpr std::pair<std::string_view, binding> levels[] = {
      {" or ", binds_or},
      {" and ", binds_and},
      {" = == != <> is not in between like glob match regexp isnull notnull ", binds_equality},
      {" < <= > >= ", binds_order},
      {" & | << >> ", binds_bits},
      {" + - ", binds_sum},
      {" * / % ", binds_product},
      {" || -> ->> ", binds_member},
      {" collate ", binds_collate}};
  for (const auto& [operators, level] : levels)
    if (is_listed(infix, operators)) return level;
  return binds_nothing;
}

// SQLite has limited the depth of the expression, and so that of the recursion.
class precedence_parser {
public:
  explicit precedence_parser(std::string_view text) : text_(text), tokens_(split_expression(text)) {}

  result<expression_node> parse_all() {
    PESSOA_TRY(auto node, parse(binds_or));
    if (next_ < tokens_.size()) return unexpected();
    return node;
  }

private:
  using form = expression_node::form;
  using token_form = expression_token::form;

  // The next keyword or symbol; empty for any other token.
  [[nodiscard]] std::string_view peek() const {
    const bool is_syntax =
        next_ < tokens_.size()
        && (tokens_[next_].is == token_form::word || tokens_[next_].is == token_form::symbol);
    return is_syntax ? std::string_view{tokens_[next_].text} : std::string_view{};
  }
  bool take(std::string_view word) {
    if (peek() != word) return false;
    ++next_;
    return true;
  }
  result<void> expect(std::string_view word) { return take(word) ? result<void>{} : unexpected(); }
  [[nodiscard]] error unexpected() const {
    const auto& token = tokens_[std::min(next_, tokens_.size() - 1)];
    return {ec::invalid_argument, pessoa::quoted(text_.substr(token.begin, token.end - token.begin))
                                      + " at character " + std::to_string(token.begin + 1)
                                      + " is not supported"};
  }

  result<expression_node> parse(int loosest) {
    PESSOA_TRY(auto left, parse_operand());
    for (auto level = binding_of(peek()); level >= loosest; level = binding_of(peek())) {
      expression_node node{form::infix, tokens_[next_++].text, left.begin, 0, {}};
      node.operands.push_back(std::move(left));
      PESSOA_CHECK(complete_infix(node, level));
      node.end = tokens_[next_ - 1].end;
      left = std::move(node);
    }
    return left;
  }

  result<void> add_operand(expression_node& node, int loosest = binds_or) {
    PESSOA_TRY(auto operand, parse(loosest));
    node.operands.push_back(std::move(operand));
    return {};
  }

  // Behind the opening parenthesis.
  result<void> add_list(expression_node& node) {
    if (take(")")) return {};
    do {
      PESSOA_CHECK(add_operand(node));
    } while (take(","));
    return expect(")");
  }

  result<void> complete_infix(expression_node& node, binding level) {
    const bool takes_word = node.word == "not" || node.word == "collate";
    if (takes_word && next_ == tokens_.size()) return unexpected();
    const auto word = takes_word ? tokens_[next_++].text : node.word;
    if (node.word == "collate") {
      node.is = form::collate;
      return {};
    }
    if (node.word == "not") node.word += " " + word;
    if (is_listed(word, " null isnull notnull ")) {
      node.is = form::null_test;
      return {};
    }
    if (word == "in") {
      node.is = form::in;
      PESSOA_CHECK(expect("("));
      return add_list(node);
    }
    if (word == "between") {
      node.is = form::between;
      PESSOA_CHECK(add_operand(node, binds_not));
      PESSOA_CHECK(expect("and"));
    } else if (word == "is") {
      const bool negated = take("not"), distinct = take("distinct") && take("from");
      node.word = negated != distinct ? "is not" : "is";
    }
    PESSOA_CHECK(add_operand(node, level + 1));
    if (!is_listed(word, " like glob match regexp ")) return {};
    node.is = form::pattern;
    return take("escape") ? add_operand(node, level + 1) : result<void>{};
  }

  result<expression_node> parse_operand() {
    if (next_ == tokens_.size() || is_listed(peek(), " select values with exists distinct all raise "))
      return unexpected();
    expression_node node{form::name, tokens_[next_].text, tokens_[next_].begin, 0, {}};
    PESSOA_CHECK(complete_operand(node));
    node.end = tokens_[next_ - 1].end;
    return node;
  }

  result<void> complete_operand(expression_node& node) {
    if (take("(")) {
      node.is = form::group;
      PESSOA_CHECK(add_operand(node));
      return expect(")");
    }
    if (take("-") || take("+") || take("~") || take("not")) {
      node.is = form::prefix;
      return add_operand(node, node.word == "not" ? binds_not : binds_sign);
    }
    if (take("case")) return complete_case(node);
    if (take("cast")) return complete_cast(node);
    const auto is = tokens_[next_].is;
    if (is == token_form::symbol) return unexpected();
    ++next_;
    node.is = is == token_form::number   ? form::number
              : is == token_form::string ? form::string
              : is == token_form::blob   ? form::blob
              : take("(")                ? form::call
                                         : form::name;
    return node.is == form::call ? add_list(node) : result<void>{};
  }

  result<void> complete_case(expression_node& node) {
    node.is = peek() == "when" ? form::searched_case : form::simple_case;
    if (node.is == form::simple_case) PESSOA_CHECK(add_operand(node));
    while (take("when")) {
      PESSOA_CHECK(add_operand(node));
      PESSOA_CHECK(expect("then"));
      PESSOA_CHECK(add_operand(node));
    }
    if (take("else")) PESSOA_CHECK(add_operand(node));
    return expect("end");
  }

  result<void> complete_cast(expression_node& node) {
    node.is = form::cast;
    PESSOA_CHECK(expect("("));
    PESSOA_CHECK(add_operand(node));
    PESSOA_CHECK(expect("as"));
    node.word.clear();
    // A type has any words, and may have a size: DECIMAL(10, 2).
    for (int depth = 0; next_ < tokens_.size() && (depth > 0 || peek() != ")"); ++next_) {
      depth += peek() == "(" ? 1 : peek() == ")" ? -1 : 0;
      node.word += tokens_[next_].text + " ";
    }
    return expect(")");
  }

  std::string_view text_;
  std::vector<expression_token> tokens_;
  size_t next_ = 0;
};

} // namespace

result<expression_node> parse_expression(std::string_view text) {
  return precedence_parser{text}.parse_all();
}

} // namespace pessoa::expressions
