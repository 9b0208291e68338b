#include "services/expressions/expression_rewriter.hpp"

#include "schema/base/text.hpp"
#include "services/expressions/checked_sql.hpp"
#include "services/expressions/expression_parser.hpp"
#include "services/expressions/expression_tokens.hpp"
#include "services/types/number_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace pessoa::expressions {

namespace {

using node_form = expression_node::form;
using value_type = sql_operand::type;

// Some operands are written twice, so nesting can double the size at each level.
constexpr size_t rewritten_bytes_max = 1 << 20;

constexpr std::string_view functions_of_numbers = " abs acos acosh asin asinh atan atan2 atanh ceil ceiling "
                                                  "cos cosh degrees exp floor ln log log10 log2 mod pow "
                                                  "power radians round sign sin sinh sqrt tan tanh trunc ";
constexpr std::string_view other_numeric_functions =
    " instr json_array_length json_valid julianday length pi random unicode unixepoch ";

bool is_among(std::string_view word, std::string_view list) {
  return list.find(fmt::format(" {} ", word)) != list.npos;
}

const expression_node& without_parentheses(const expression_node& node) {
  return node.is == node_form::group ? without_parentheses(node.operands[0]) : node;
}

bool is_truth_literal(const expression_node& node) {
  return node.is == node_form::name && (node.word == "true" || node.word == "false");
}

// The operand of IS NULL or one of its spellings, and whether the test holds for NULL.
std::pair<const expression_node*, bool> null_test_in(const expression_node& condition) {
  const auto& node = without_parentheses(condition);
  if (node.is == node_form::null_test) return {&node.operands[0], node.word == "isnull"};
  if (node.is != node_form::infix || !node.word.starts_with("is")) return {};
  const auto& right = without_parentheses(node.operands[1]);
  if (right.is != node_form::name || right.word != "null") return {};
  return {&node.operands[0], node.word == "is"};
}

bool is_random(std::string_view source) { return lower_case(source).find("random") != std::string::npos; }

// By SQLite's rules for the affinity of a type. None for text and blobs.
std::optional<conversion> conversion_of_cast(const std::string& type) {
  auto has = [lower = lower_case(type)](const char* part) { return lower.find(part) != lower.npos; };
  if (has("int")) return conversion::cast_integer;
  if (has("char") || has("clob") || has("text") || has("blob")) return std::nullopt;
  return has("bool") ? conversion::truth : conversion::cast_real;
}

// For each argument that a format of printf() takes, the conversion of its cast.
std::vector<std::optional<conversion>> conversions_of_format(std::string_view format) {
  std::vector<std::optional<conversion>> out;
  for (auto at = format.find('%'); at != format.npos; at = format.find('%', at + 1)) {
    const auto begin = at;
    at = format.find_first_not_of("-+ #!,.*0123456789l", at + 1);
    if (at == format.npos) break;
    out.insert(out.end(), static_cast<size_t>(std::ranges::count(format.substr(begin, at - begin), '*')),
               conversion::cast_integer);
    if (is_among(format.substr(at, 1), " d i u x X o "))
      out.emplace_back(conversion::cast_integer);
    else if (is_among(format.substr(at, 1), " f e E g G "))
      out.emplace_back(conversion::cast_real);
    else if (format[at] != '%' && format[at] != 'n')
      out.emplace_back();
  }
  return out;
}

// One node whose operands have been rewritten.
class node_rewriter {
public:
  static result<sql_operand> rewrite(std::string_view text, const expression_node& node) {
    node_rewriter self{text, node};
    for (const auto& each : node.operands) {
      PESSOA_TRY(auto operand, rewrite(text, each));
      self.out_.has_collation = self.out_.has_collation || operand.has_collation;
      self.parts_.push_back(operand.sql);
      self.in_.push_back(std::move(operand));
    }
    self.apply();
    if (self.out_.sql.empty()) self.out_.sql = self.spliced();
    if (self.repeats_random_) return error{ec::invalid_argument, "a check would call random() twice"};
    if (std::max(self.out_.sql.size(), self.out_.scalar.size()) > rewritten_bytes_max)
      return error{ec::invalid_argument, "it is too large"};
    return std::move(self.out_);
  }

private:
  node_rewriter(std::string_view text, const expression_node& node) : text_(text), node_(node) {
    out_.source = text.substr(node.begin, node.end - node.begin);
  }

  // The node as it was written, with `parts_` in place of its operands.
  [[nodiscard]] std::string spliced() const {
    std::string sql;
    auto at = node_.begin;
    for (size_t i = 0; i < parts_.size(); ++i) {
      sql += text_.substr(at, node_.operands[i].begin - at);
      // In NOT'a', a function's name would join the keyword.
      sql += parts_[i] == in_[i].source ? parts_[i] : " " + parts_[i] + " ";
      at = node_.operands[i].end;
    }
    return sql += text_.substr(at, node_.end - at);
  }

  void convert_from(size_t first, conversion to, empty_text empty = empty_text::silent) {
    for (auto i = first; i < in_.size(); ++i)
      parts_[i] = converted(in_[i], to, empty);
  }

  // Apart from spaces, comments and outer parentheses.
  [[nodiscard]] bool are_same(const expression_node& a, const expression_node& b) const {
    auto tokens_of = [this](const expression_node& node) {
      const auto& bare = without_parentheses(node);
      return split_expression(text_.substr(bare.begin, bare.end - bare.begin));
    };
    return std::ranges::equal(tokens_of(a), tokens_of(b),
                              [](auto& x, auto& y) { return x.is == y.is && x.text == y.text; });
  }

  // The node has the value of its first operand.
  void pass_on() {
    out_.is = in_[0].is;
    if (!in_[0].scalar.empty()) out_.scalar = "(" + in_[0].scalar + ")";
    if (!in_[0].silent.empty()) out_.silent = "(" + in_[0].silent + ")";
    out_.choices = in_[0].choices;
    out_.around_choices = in_[0].around_choices;
    out_.skips_null = in_[0].skips_null;
  }

  void add_choice(std::string before, const sql_operand& choice) {
    out_.around_choices.push_back(std::move(before));
    out_.choices.push_back(choice);
  }

  void end_choices(std::string behind) {
    out_.around_choices.push_back(std::move(behind));
    if (std::ranges::any_of(out_.choices, [](auto& each) { return !each.scalar.empty(); }))
      out_.scalar = scalar_of_choices(out_);
  }

  void choose_first_not_null(sql_operands choices) {
    out_.skips_null = true;
    for (const auto& each : choices)
      add_choice(out_.choices.empty() ? "coalesce(" : ", ", each);
    end_choices(")");
  }

  // For a condition and two results. iif(a IS NULL, 0, a) and its like are coalesce(a, 0).
  bool choose_as_coalesce() {
    const auto [tested, holds_for_null] = null_test_in(node_.operands[0]);
    const size_t usual = holds_for_null ? 2 : 1, fallback = holds_for_null ? 1 : 2;
    if (tested == nullptr || !are_same(*tested, node_.operands[usual]) || is_random(in_[usual].source))
      return false;
    choose_first_not_null(std::array{in_[usual], in_[fallback]});
    return true;
  }

  // The node gives one of the operands from `first` on.
  void choose_from(size_t first) {
    out_.is = value_type::null;
    for (auto i = first; i < in_.size(); ++i)
      out_.is = common_type(out_.is, in_[i].is);
  }

  // For a form that may evaluate the first operand more than once.
  void replace_repeating(const std::optional<std::string>& sql) {
    if (!sql) return;
    out_.sql = node_.word.starts_with("not ") ? "(NOT " + *sql + ")" : *sql;
    repeats_random_ = is_random(in_[0].source) && sql->find(in_[0].sql) != sql->rfind(in_[0].sql);
  }

  void apply() {
    out_.is = value_type::truth;
    switch (node_.is) {
    case node_form::number:
      out_.is = value_type::number;
      break;
    case node_form::string:
      out_.is = types::split_number(node_.word) ? value_type::digits : value_type::word;
      break;
    case node_form::blob:
      out_.is = value_type::unknown;
      break;
    case node_form::name:
      out_.is = type_of_name();
      break;
    case node_form::group:
      pass_on();
      if (!in_[0].condition.empty()) out_.condition = "(" + in_[0].condition + ")";
      break;
    case node_form::collate:
      out_.is = in_[0].is;
      out_.has_collation = true;
      break;
    case node_form::prefix:
    case node_form::infix:
      return apply_operator();
    case node_form::pattern:
    case node_form::null_test:
      break;
    case node_form::between:
      return replace_repeating(checked_between(in_[0], in_[1], in_[2]));
    case node_form::in:
      return replace_repeating(checked_in(in_[0], sql_operands{in_}.subspan(1)));
    case node_form::call:
      return apply_call();
    case node_form::cast:
      return apply_cast();
    case node_form::simple_case:
    case node_form::searched_case:
      return apply_case();
    }
  }

  [[nodiscard]] value_type type_of_name() const {
    if (node_.word == "key" || node_.word == "value") return value_type::member;
    if (node_.word == "timestamp") return value_type::number;
    if (node_.word == "null") return value_type::null;
    return is_truth_literal(node_) ? value_type::truth : value_type::unknown;
  }

  void apply_operator() {
    const auto& word = node_.word;
    if (word == "and" || word == "or" || word == "not") {
      apply_logic();
    } else if (word == "->" || word == "->>") {
      apply_arrow();
    } else if (word == "||") {
      out_.is = value_type::unknown;
    } else if (word == "+" && in_.size() == 1) {
      pass_on();
    } else if (is_among(word, " + - * / % & | << >> ~ ")) {
      out_.is = value_type::number;
      convert_from(0, conversion::number, empty_text::noted);
    } else if (word.starts_with("is") && is_truth_literal(without_parentheses(node_.operands[1]))) {
      convert_from(0, conversion::truth);
    } else if (!keep_test_of_type(0, 1) && !keep_test_of_type(1, 0)) {
      out_.sql = checked_comparison(in_[0], word, in_[1]).value_or("");
    }
  }

  // CAST(a AS INTEGER) = a asks whether a is an integer, so no text is bad there.
  bool keep_test_of_type(size_t cast, size_t plain) {
    if (!is_among(node_.word, " = == != <> is is not ")) return false;
    const auto& outer = node_.operands[cast];
    for (const auto* inner = &without_parentheses(outer); inner->is == node_form::cast;) {
      inner = &without_parentheses(inner->operands[0]);
      if (!are_same(*inner, node_.operands[plain])) continue;
      parts_[cast] = fmt::format("{} {} {}", text_.substr(outer.begin, inner->begin - outer.begin),
                                 in_[plain].sql, text_.substr(inner->end, outer.end - inner->end));
      return true;
    }
    return false;
  }

  // SQLite skips the right side of AND and OR only in a condition. Elsewhere a check there could fail for a record that
  // the left side has excluded.
  void apply_logic() {
    std::ranges::transform(in_, parts_.begin(), as_condition);
    if (node_.word == "not" && in_[0].condition.empty())
      convert_from(0, conversion::truth, empty_text::noted);
    out_.sql = out_.condition = spliced();
    if (out_.sql != out_.source && !is_random(out_.source))
      out_.sql = fmt::format("CASE WHEN {0} THEN 1 WHEN NOT ({0}) THEN 0 END", out_.condition);
  }

  void apply_arrow() {
    out_.is = value_type::member;
    const auto& path = node_.operands[1];
    const bool is_index =
        path.is == node_form::number && path.word.find_first_not_of("0123456789") == path.word.npos;
    const auto name =
        path.is == node_form::string || is_index ? std::optional<std::string_view>{path.word} : std::nullopt;
    out_.sql = checked_member(in_[0], node_.word, in_[1], name).value_or("");
    if (node_.word == "->")
      out_.scalar = checked_member(in_[0], "->>", in_[1], name).value_or(in_[0].sql + " ->> " + in_[1].sql);
  }

  void apply_cast() {
    const auto to = conversion_of_cast(node_.word);
    out_.is = to ? value_type::number : value_type::unknown;
    if (!to) return;
    convert_from(0, *to);
    out_.silent = spliced();
    convert_from(0, *to, empty_text::noted);
  }

  void apply_call() {
    const auto& name = node_.word;
    out_.is = value_type::unknown;
    if (is_among(name, functions_of_numbers)) {
      out_.is = value_type::number;
      convert_from(0, conversion::number, empty_text::noted);
    } else if (is_among(name, other_numeric_functions)) {
      out_.is = value_type::number;
    } else if (is_among(name, " substr substring char zeroblob randomblob ")) {
      convert_from(name.starts_with("substr") ? 1 : 0, conversion::number);
    } else if (name == "json_extract") {
      out_.is = value_type::member;
    } else if (is_among(name, " likely unlikely likelihood ")) {
      pass_on();
      choose_from(0);
    } else if (name == "coalesce" || name == "ifnull") {
      apply_coalesce();
    } else if (name == "iif") {
      apply_iif();
    } else if (name == "nullif") {
      apply_nullif();
    } else if (name == "min" || name == "max") {
      choose_from(0);
      if (std::ranges::any_of(in_, &sql_operand::is_numeric)) out_.is = value_type::number;
      out_.sql = checked_extreme(name, in_, out_.source).value_or("");
    } else if ((name == "printf" || name == "format") && !in_.empty()
               && node_.operands[0].is == node_form::string) {
      const auto conversions = conversions_of_format(node_.operands[0].word);
      for (size_t i = 1; i < std::min(in_.size(), conversions.size() + 1); ++i)
        if (const auto to = conversions[i - 1]) parts_[i] = converted(in_[i], *to);
    }
  }

  void apply_coalesce() {
    choose_from(0);
    for (size_t i = 0; i + 1 < in_.size(); ++i)
      if (!in_[i].silent.empty()) parts_[i] = in_[i].sql = in_[i].silent;
    choose_first_not_null(in_);
  }

  void apply_iif() {
    choose_from(1);
    parts_[0] = as_condition(in_[0]);
    if (in_.size() != 3 || choose_as_coalesce()) return;
    add_choice("iif(" + parts_[0] + ", ", in_[1]);
    add_choice(", ", in_[2]);
    end_choices(")");
  }

  void apply_nullif() {
    out_.is = common_type(in_[0].is, value_type::null);
    const auto test = checked_comparison(in_[0], "=", in_[1]);
    if (test) replace_repeating(fmt::format("iif({}, NULL, {})", *test, in_[0].sql));
    // -> gives empty text as two quotes, which '' would miss.
    if (in_[1].source == "''" && in_[0].choices.empty() && !in_[0].scalar.empty()) {
      out_.scalar = "nullif(" + in_[0].scalar + ", '')";
      return;
    }
    // A conversion of the whole does the same for other operands, and evaluates them only once.
    if ((in_[0].choices.empty() && in_[0].scalar.empty()) || is_random(in_[0].source)) return;
    add_choice(fmt::format("iif({}, NULL, ", test.value_or(spliced() + " IS NULL")), in_[0]);
    end_choices(")");
  }

  void apply_case() {
    const size_t first = node_.is == node_form::simple_case ? 1 : 0;
    const bool has_else = (in_.size() - first) % 2 == 1;
    out_.is = common_type(value_type::null, has_else ? in_.back().is : value_type::null);
    bool is_checked = false;
    std::string searched = "CASE";
    std::vector<std::string> tests; // of the subject, for each WHEN
    for (auto i = first; i + 1 < in_.size(); i += 2) {
      out_.is = common_type(out_.is, in_[i + 1].is);
      if (first == 0) {
        parts_[i] = as_condition(in_[i]);
        continue;
      }
      const auto test = checked_comparison(in_[0], "=", in_[i]);
      is_checked = is_checked || test;
      tests.push_back(test.value_or(fmt::format("({}) = ({})", in_[0].sql, in_[i].sql)));
      searched += fmt::format(" WHEN {} THEN {}", tests.back(), in_[i + 1].sql);
    }
    if (is_checked) replace_repeating(searched + (has_else ? " ELSE " + in_.back().sql : "") + " END");
    if (first == 0 && in_.size() == 3 && choose_as_coalesce()) return;
    auto before = first == 1 && !is_checked ? "CASE " + in_[0].sql : "CASE";
    for (size_t i = first; i + 1 < in_.size(); i += 2)
      add_choice(
          fmt::format("{} WHEN {} THEN ", std::exchange(before, {}), is_checked ? tests[i / 2] : parts_[i]),
          in_[i + 1]);
    if (has_else) add_choice(" ELSE ", in_.back());
    end_choices(" END");
  }

  std::string_view text_;
  const expression_node& node_;
  std::vector<sql_operand> in_;
  std::vector<std::string> parts_; // one for each of in_
  sql_operand out_;
  bool repeats_random_ = false;
};

result<void> add_terms(std::string_view text, const expression_node& condition,
                       std::vector<std::string>& terms) {
  const auto& node = without_parentheses(condition);
  if (node.is == node_form::infix && node.word == "and") {
    PESSOA_CHECK(add_terms(text, node.operands[0], terms));
    return add_terms(text, node.operands[1], terms);
  }
  PESSOA_TRY(const auto term, node_rewriter::rewrite(text, node));
  terms.push_back(as_condition(term));
  return {};
}

} // namespace

result<rewritten_expression> rewrite_expression(std::string_view text, expression_use use) {
  PESSOA_TRY(const auto root, parse_expression(text));
  PESSOA_TRY(const auto whole, node_rewriter::rewrite(text, root));
  rewritten_expression out{use == expression_use::condition ? as_condition(whole)
                           : use == expression_use::number  ? converted(whole, conversion::number)
                           : use == expression_use::scalar  ? whole.scalar_sql()
                                                            : whole.sql,
                           {}};
  if (use == expression_use::condition) PESSOA_CHECK(add_terms(text, root, out.terms));
  return out;
}

} // namespace pessoa::expressions
