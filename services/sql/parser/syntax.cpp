#include "services/sql/parser/syntax.hpp"

#include <algorithm>
#include <set>

namespace pessoa::sql {

namespace {

std::string in_quotes(std::string_view text, char quote) {
  std::string out(1, quote);
  for (const char c : text)
    out.append(c == quote ? 2 : 1, c);
  return out += quote;
}

bool is_bare_name(std::string_view name) {
  auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return !name.empty() && !is_digit(name.front()) && name != "null" && name != "true" && name != "false"
         && std::ranges::all_of(name, [&](char c) {
              return is_digit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
            });
}

std::string list_arguments(const syntax& of, size_t begin, size_t end) {
  std::string out;
  for (auto i = begin; i < end; ++i)
    out.append(i > begin ? ", " : "").append(to_text(of.arguments[i]));
  return out;
}

std::string call_text(const syntax& of) {
  const auto count = of.argument_count();
  auto out = of.name + (of.has_over ? "() over (" : of.is_distinct ? "(distinct " : "(");
  out.append(of.name == "count" && count == 0 ? "*" : list_arguments(of, 0, count));
  for (size_t i = 0; i < of.order.size(); ++i)
    out.append(i == 0 ? " order by " : ", ")
        .append(to_text(of.arguments[count + i]))
        .append(of.order[i].descends ? " desc" : "")
        .append(of.order[i].nulls_first ? " nulls first" : "");
  out += ')';
  return of.has_filter ? out + " filter (where " + to_text(of.arguments.back()) + ")" : out;
}

class topic_lister {
public:
  void add(const query_syntax& query) {
    if (!seen_.insert(&query).second) return;
    add(query.sources);
    for (const auto& each : query.branches)
      add(*each);
    for_each_clause(query, [this](const syntax& clause) { add(clause); });
  }

  std::vector<std::string> topics;

private:
  void add(const std::vector<source_syntax>& sources) {
    for (const auto& each : sources) {
      if (each.is_topic() && !std::ranges::contains(topics, each.topic)) topics.push_back(each.topic);
      if (each.query) add(*each.query);
      if (each.nested) add(*each.nested);
      if (each.unnested) add(*each.unnested);
      if (each.condition) add(*each.condition);
    }
  }
  void add(const syntax& clause) {
    for_each_part(clause, [this](const syntax& node) {
      if (node.query) add(*node.query);
    });
  }

  std::set<const query_syntax*> seen_; // a query of WITH can be named many times
};

} // namespace

std::vector<std::string> topics_of(const query_syntax& query) {
  topic_lister lister;
  lister.add(query);
  return std::move(lister.topics);
}

// Subscripts in a row form one operation, because an array of PostgreSQL takes them together.
syntax with_steps(syntax value, const member_path& path) {
  const auto position = value.position;
  for (const auto& step : path) {
    if (!step.index || !value.is_operation(element_operation))
      value = {syntax::kind::operation,
               step.index ? element_operation : member_operation,
               {std::move(value)},
               position};
    value.arguments.push_back({step.index ? syntax::kind::number : syntax::kind::string,
                               step.index ? std::to_string(*step.index) : step.name,
                               {},
                               position});
  }
  return value;
}

std::string to_text(const member_path& path) {
  std::string out;
  for (const auto& step : path)
    if (step.index)
      out += step.index == path_step::any_index ? "[*]" : "[" + std::to_string(*step.index) + "]";
    else
      out.append(out.empty() ? "" : ".")
          .append(is_bare_name(step.name) ? step.name : in_quotes(step.name, '"'));
  return out;
}

std::string to_text(const syntax& of) {
  using enum syntax::kind;
  const auto count = of.arguments.size();
  switch (of.of) {
  case null:
    return "null";
  case string:
    return in_quotes(of.name, '\'');
  case column:
    return of.qualifier + to_text(of.path);
  case star:
    return of.qualifier + "*";
  case header:
    return of.qualifier + "header(" + in_quotes(of.name, '\'') + ")";
  case window_bound:
    return of.name + "()";
  case cast:
    return to_text(of.arguments[0]) + "::" + of.name
           + (count > 1 ? "(" + list_arguments(of, 1, count) + ")" : "");
  case operation:
    if (of.name == member_operation)
      return to_text(of.arguments[0]) + "." + to_text(member_path{{of.arguments[1].name}});
    if (count != 2) return call_text(of);
    return "(" + to_text(of.arguments[0]) + " " + of.name + " " + to_text(of.arguments[1]) + ")";
  case call:
    return call_text(of);
  case subquery:
    return "(the subquery at byte " + std::to_string(of.position) + ")";
  default:
    return of.name;
  }
}

bool reads_clock(const syntax& node) {
  return node.of == syntax::kind::call && (node.name == "now" || node.name == "current_date");
}

bool is_unnest(const syntax& node) {
  constexpr std::string_view names[] = {"unnest", "json_array_elements", "jsonb_array_elements",
                                        "json_array_elements_text", "jsonb_array_elements_text"};
  return node.of == syntax::kind::call && std::ranges::contains(names, node.name);
}

bool chooses_case(const syntax& node, size_t argument) {
  if (argument + 1 == node.arguments.size()) return false;
  return node.is_operation("case of") ? argument == 0 || argument % 2 == 1
                                      : node.is_operation("case") && argument % 2 == 0;
}

} // namespace pessoa::sql
