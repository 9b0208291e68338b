#include "services/sql/parser/duckdb_command.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/types/local_days.hpp"
#include "services/types/time_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace pessoa::sql {

namespace {

std::string_view without_quotes(std::string_view token) {
  const bool is_quoted = token.size() >= 2 && (token.front() == '"' || token.front() == '\'');
  return is_quoted ? token.substr(1, token.size() - 2) : token;
}

// Left alone, DuckDB would take the machine's zone. It reads offsets only in the form GMT+05:30.
std::string duckdb_zone(const types::time_zone& zone) {
  if (types::is_always_utc(zone)) return "UTC";
  if (zone.name().front() >= 'A') return zone.name();
  const auto minutes = zone.offset_at(0) / types::micros_per_minute;
  return fmt::format("GMT{}{:02}:{:02}", minutes < 0 ? '-' : '+', std::abs(minutes) / 60,
                     std::abs(minutes) % 60);
}

class duckdb_rewriter {
public:
  explicit duckdb_rewriter(const statement_text& text) : tokens_(text.tokens()), levels_(1) {}

  std::string run(const types::time_zone& zone) {
    std::string query;
    for (bool expects_source = false; next_ < tokens_.size();) {
      const auto& token = tokens_[next_];
      if (next_ > 0 && tokens_[next_ - 1].position + tokens_[next_ - 1].text.size() < token.position)
        query += ' ';
      const auto view = expects_source ? take_source() : std::nullopt;
      query += view ? joined('"', *view, '"') : std::string{token.text};
      expects_source = !view && take_token(expects_source);
    }
    std::string exports, views = joined("SET TimeZone = $$", duckdb_zone(zone), "$$; ");
    for (const auto& [view, source] : sources_) {
      const auto file = view + ".pessoa.csv";
      exports +=
          joined("pessoa sql --output csv --exact-cells ",
                 shell_word(joined("SELECT *", record_columns(), " FROM ", source)), " > ", file, " && ");
      views += joined("CREATE VIEW \"", view, "\" AS FROM read_csv($$", file,
                      "$$, header = true, sample_size = -1); ");
    }
    return exports + "duckdb -c " + shell_word(views + query);
  }

private:
  enum class clause : uint8_t { none, with, select, from };
  // One for each open parenthesis.
  struct level {
    clause in = clause::none;
    bool is_recursive = false;
    std::string defined = {}; // the name whose definition in WITH is being read
  };

  [[nodiscard]] std::string word_at(size_t index) const {
    return index < tokens_.size() ? lower_case(tokens_[index].text) : std::string{};
  }

  [[nodiscard]] std::string record_columns() const {
    std::string out;
    for (const std::string_view name : {"_key", "_value", "_time", "_partition", "_offset"})
      if (std::ranges::count(tokens_, name, &statement_text::token::text) > 0) out.append(", ").append(name);
    return out;
  }

  // True if a source follows.
  bool take_token(bool expects_source) {
    static const std::set<std::string> after_from{"where", "group", "having", "window",
                                                  "order", "limit", "values"};
    const auto word = word_at(next_++);
    auto& at = levels_.back();
    if (word == "(" || word == "[") {
      levels_.push_back({expects_source ? clause::from : clause::none});
      return expects_source;
    }
    if (word == ")" || word == "]") {
      if (levels_.size() > 1) levels_.pop_back();
      return false;
    }
    if (at.in == clause::with) note_definition(at, word);
    if (word == "from" && at.in == clause::select && word_at(next_ - 2) != "distinct") {
      at.in = clause::from;
      return true;
    }
    if (word == "with" && (next_ == 1 || word_at(next_ - 2) == "(")) at.in = clause::with;
    if (word == "select") at.in = clause::select;
    if (at.in == clause::from && after_from.contains(word)) at.in = clause::none;
    return at.in == clause::from && (word == "join" || word == ",");
  }

  // Within its own definition a name still means the topic, unless it is recursive.
  void note_definition(level& at, const std::string& word) {
    if (word == "recursive")
      at.is_recursive = true;
    else if (word == "," || word == "select")
      defined_.insert(std::exchange(at.defined, {}));
    else if (at.defined.empty())
      at.defined = without_quotes(word);
    if (at.is_recursive) defined_.insert(at.defined);
  }

  // Returns the name of its view. None if no topic stands here.
  std::optional<std::string> take_source() {
    const auto first = word_at(next_);
    const bool has_reading = (first == "latest" || first == "changes") && word_at(next_ + 1) == "(";
    auto end = next_ + (has_reading ? 2 : 0);
    if (end >= tokens_.size() || tokens_[end].is_reserved) return std::nullopt;
    std::string topic{without_quotes(tokens_[end++].text)};
    for (; word_at(end) == "." && end + 1 < tokens_.size(); end += 2)
      topic.append(".").append(without_quotes(tokens_[end + 1].text));
    if (!check_topic_name(topic) || word_at(end) == "(" || defined_.contains(lower_case(topic)))
      return std::nullopt;
    next_ = end + (has_reading ? 1 : 0);
    const auto source = has_reading ? joined(first, "(\"", topic, "\")") : joined('"', topic, '"');
    auto view = lower_case(topic.substr(topic.rfind('.') + 1));
    while (view.empty() || defined_.contains(view)
           || sources_.try_emplace(view, source).first->second != source)
      view += '_';
    return view;
  }

  const std::vector<statement_text::token>& tokens_;
  size_t next_ = 0;
  std::vector<level> levels_;
  std::set<std::string> defined_;
  std::map<std::string, std::string> sources_; // by the name of their view
};

// The exported column has JSON text, of which DuckDB's tags[0] would take a character.
bool has_member_subscript(const std::vector<statement_text::token>& tokens) {
  for (size_t i = 1; i < tokens.size(); ++i)
    if (const auto& before = tokens[i - 1];
        tokens[i].text == "[" && !before.is_reserved && lower_case(before.text) != "array"
        && std::string_view{"()[],"}.find(before.text) == std::string_view::npos)
      return true;
  return false;
}

} // namespace

std::string make_duckdb_command(const statement_text& text, const types::time_zone& zone) {
  if (has_member_subscript(text.tokens())) return {};
  return duckdb_rewriter{text}.run(zone);
}

} // namespace pessoa::sql
