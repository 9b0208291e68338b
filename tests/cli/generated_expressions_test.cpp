// The oracle is SQLite itself, with the expression as it was written.
#include "tests/cli/expression_fixture.hpp"

#include <random>

namespace pessoa::cli::testing {

namespace {

// In a form, N is a number, T a text that is no number, and A either. Lower case is SQL.
const std::vector<std::string_view> number_leaves = {"value->>'i'",
                                                     "value->>'j'",
                                                     "value ->> 'r'",
                                                     "value->>'b'",
                                                     "value->>'none'",
                                                     "value->>'$.o.k'",
                                                     "value->>'o.k'",
                                                     "value->'l'->>1",
                                                     "value->>'l[0]'",
                                                     "json_extract(value, '$.i')",
                                                     "\"value\"->>'j'",
                                                     "timestamp",
                                                     "0",
                                                     "1",
                                                     "2",
                                                     "7",
                                                     "2.5",
                                                     ".5",
                                                     "1e+2",
                                                     "0x1e",
                                                     "9223372036854775807",
                                                     "null",
                                                     "true",
                                                     "false"};
const std::vector<std::string_view> text_leaves = {
    "value->>'s'", "value->>'u'", "value->>'o.s'", "value->>'a b'", "value->>'none'", "topic", "'porto'",
    "'it''s'",     "'p%'",        "'a--b'",        "null"};
const std::vector<std::string_view> number_forms = {"(N)",
                                                    "- N",
                                                    "+ N",
                                                    "~ N",
                                                    "N + N",
                                                    "N - N",
                                                    "N * N",
                                                    "N / N",
                                                    "N % N",
                                                    "N & N",
                                                    "N | N",
                                                    "N << 2",
                                                    "N >> 1",
                                                    "N = N",
                                                    "N == N",
                                                    "N != N",
                                                    "N <> N",
                                                    "N < N",
                                                    "N <= N",
                                                    "N > N",
                                                    "N >= N",
                                                    "N is N",
                                                    "N is not N",
                                                    "N is distinct from N",
                                                    "N is not distinct from N",
                                                    "N is true",
                                                    "N is not (false)",
                                                    "N isnull",
                                                    "N notnull",
                                                    "N not null",
                                                    "not N",
                                                    "N and N",
                                                    "N or N",
                                                    "N and N or N",
                                                    "N /* and */ or -- not\n N",
                                                    "N between (N) and N",
                                                    "N not between (N) and N",
                                                    "N in ()",
                                                    "N in (N, N)",
                                                    "N not in (N, N, N)",
                                                    "(T = T)",
                                                    "(T != T)",
                                                    "(T < T)",
                                                    "(T >= T)",
                                                    "(T is T)",
                                                    "(T is null)",
                                                    "((A) = (A))",
                                                    "((A) is not + (A))",
                                                    "((A) in (A, A, A))",
                                                    "((A) not in (A, A))",
                                                    "(T between T and T)",
                                                    "(T in (T, T))",
                                                    "(T like T)",
                                                    "(T not like T escape '!')",
                                                    "(T glob T)",
                                                    "(value->'s' = T)",
                                                    "(value->'s' < '\"p')",
                                                    "value->'j' * 2",
                                                    "(T = upper(T) collate nocase)",
                                                    "(T collate nocase < upper(T))",
                                                    "(T collate nocase in (upper(T), T))",
                                                    "case when N then N end",
                                                    "case when N then N when N then N else N end",
                                                    "case N when N then N else N end",
                                                    "case A when A then N when A then N end",
                                                    "iif(N, N, N)",
                                                    "coalesce(N, N)",
                                                    "ifnull(N, N)",
                                                    "nullif(N, A)",
                                                    "min(N, N)",
                                                    "max(N, N, N)",
                                                    "abs(N)",
                                                    "round(N)",
                                                    "round(N, 1)",
                                                    "sign(N)",
                                                    "floor(N)",
                                                    "pow(N, 2)",
                                                    "length(A)",
                                                    "instr(T, T)",
                                                    "cast(N as integer)",
                                                    "cast(N as real)",
                                                    "cast(N as decimal(10, 2))",
                                                    "cast((N) || ' ms' as real)"};
const std::vector<std::string_view> text_forms = {"(T)",
                                                  "('x' || (A))",
                                                  "upper(T)",
                                                  "('x' || substr(T, N))",
                                                  "coalesce(T, T)",
                                                  "nullif(T, A)",
                                                  "min(T, T)",
                                                  "max(T, T, T)",
                                                  "iif(N, T, T)",
                                                  "case when N then T else T end",
                                                  "case T when T then T end",
                                                  "cast(T as text)",
                                                  "typeof(A)",
                                                  "json_array(coalesce(value->'s', T))",
                                                  "json_array(nullif(value->'o', T))",
                                                  "json_object('a', A)",
                                                  "json_array(A, value->'o.k', value->'l')",
                                                  "printf('x%d %s %.1f', N, A, N)"};

class expression_generator {
public:
  explicit expression_generator(uint32_t seed) : random_(seed) {}

  // Numbers get no parentheses, so that precedence matters.
  std::string make(char type, int depth) {
    const bool is_number = type == 'N' || (type == 'A' && random_() % 2 == 0);
    if (depth == 0 || random_() % 5 == 0) return std::string{pick(is_number ? number_leaves : text_leaves)};
    std::string out;
    for (const char c : pick(is_number ? number_forms : text_forms)) {
      const bool is_operand = c == 'N' || c == 'T' || c == 'A';
      // A sign binds tighter than ->>, and would apply to the whole value.
      const bool follows_sign = out == "- " || out == "~ ";
      out += !is_operand    ? std::string{c}
             : follows_sign ? "(" + make(c, depth - 1) + ")"
                            : make(c, depth - 1);
    }
    return out;
  }

private:
  std::string_view pick(const std::vector<std::string_view>& from) { return from[random_() % from.size()]; }

  std::mt19937 random_;
};

// A subquery keeps the whole expression from being rewritten. Null if SQLite refuses it.
std::shared_ptr<expressions::record_query> prepared_unchanged(std::string text,
                                                              expressions::expression_use use) {
  for (const auto* short_path : {"'o.k'", "'o.s'", "'l[0]'"}) // SQLite 3.46 takes these for names
    for (auto at = text.find(short_path); at != text.npos; at = text.find(short_path))
      text.insert(at + 1, "$.");
  const expressions::expression given{"oracle", "CASE WHEN (SELECT 1) THEN " + text + " END"};
  const auto query = use == expressions::expression_use::condition
                         ? expressions::record_query::prepare({}, given)
                         : expressions::record_query::prepare({given}, std::nullopt);
  if (!query) return nullptr;
  REQUIRE((*query)->warnings().size() == 1);
  return *query;
}

} // namespace

TEST_CASE("expressions: 10,000 generated ones give SQLite's own results for well-typed records",
          "[expressions]") {
  constexpr uint32_t seed = 60;
  constexpr int expression_count = 10'000;
  const char* const values[] = {
      R"({"i":7,"j":2,"r":2.5,"b":true,"s":"porto","u":"Porto","a b":"faro","o":{"k":1,"s":"a"},"l":[7,0]})",
      R"({"i":-3,"j":-3,"r":-3.0,"b":false,"s":"faro","u":"faro","a b":"é","o":{"k":0.5,"s":"porto"},"l":[1,2]})",
      R"({"i":9007199254740993,"j":0,"r":9007199254740992.0,"b":null,"s":"it's","u":null,"o":{},"l":[]})",
      "{}"};
  expression_generator generator{seed};
  int compared = 0, results = 0;
  for (int tried = 0; compared < expression_count && tried < 2 * expression_count; ++tried) {
    const auto use =
        tried % 3 == 0 ? expressions::expression_use::condition : expressions::expression_use::any;
    const auto text = generator.make(
        use == expressions::expression_use::condition || tried % 2 == 0 ? 'N' : 'A', 1 + tried / 6 % 3);
    const auto oracle = prepared_unchanged(text, use);
    if (!oracle) continue;
    ++compared;
    CAPTURE(seed, text);
    const auto query = prepared(text, use);
    REQUIRE(query->warnings().empty());
    for (const auto* value : values) {
      const auto expected = result_of(*oracle, use, value);
      if (expected.starts_with("bad: ")) continue;
      ++results;
      CAPTURE(value);
      REQUIRE(result_of(*query, use, value) == expected);
    }
  }
  CHECK(compared == expression_count);
  CHECK(results > 3 * expression_count);
}

} // namespace pessoa::cli::testing
