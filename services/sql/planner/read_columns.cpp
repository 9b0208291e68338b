#include "services/sql/planner/read_columns.hpp"

#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/names.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

struct alternative_finder {
  void visit(const syntax& node) {
    if (node.of == syntax::kind::column) read_alone.insert(to_text(node));
    const bool chooses = node.of == syntax::kind::call && node.name == "coalesce";
    for (const auto& each : node.arguments) {
      if (!chooses || each.of != syntax::kind::column) {
        visit(each);
        continue;
      }
      auto& others = found[to_text(each)];
      for (const auto& other : node.arguments)
        if (other.of == syntax::kind::column && &other != &each) others.insert(to_text(other));
    }
  }

  std::map<std::string, std::set<std::string>> found;
  std::set<std::string> read_alone;
};

std::string column_entry(const source_plan& source, const member_path& path) {
  return source.topic + ' ' + to_sql(path);
}

bool has_successor(const plan& of, const source_plan& source, const field& read,
                   const std::set<std::string>& recorded) {
  const auto others = of.alternatives.find(read.name);
  return others != of.alternatives.end() && std::ranges::any_of(source.fields, [&](const field& each) {
           return others->second.contains(each.name) && each.described != nullptr
                  && !recorded.contains(column_entry(source, each.path));
         });
}

} // namespace

std::map<std::string, std::set<std::string>> find_alternatives(const std::vector<const syntax*>& clauses) {
  alternative_finder finder;
  for (const auto* each : clauses)
    finder.visit(*each);
  for (const auto& each : finder.read_alone)
    finder.found.erase(each);
  return std::move(finder.found);
}

read_columns compare_read_columns(const plan& of, const std::set<std::string>& recorded) {
  read_columns out;
  for (size_t index = 0; index < of.sources.size(); ++index) {
    const auto& source = of.sources[index];
    const auto compare = [&](const field& read, const member_path& path, bool is_described, bool may_exist) {
      auto entry = column_entry(source, path);
      if (!is_described && (!recorded.contains(entry) || has_successor(of, source, read, recorded))) return;
      out.to_record.insert(std::move(entry));
      if (!is_described && may_exist) out.uncertain_topics.insert(source.topic);
      if (!is_described && !may_exist) out.lost[index].insert(to_sql(path));
    };
    for (const auto& read : source.fields) {
      if (read.from != field::origin::member || read.path.empty() || read.path.front().index) continue;
      const auto* column = source.description ? source.description->find(read.path.front().name) : nullptr;
      compare(read, {read.path.front()}, column != nullptr,
              !source.description || source.description->is_open);
      if (column != nullptr && column->type.kind != types::data_kind::json && read.path.size() > 1)
        compare(read, read.path, read.described != nullptr, false);
    }
  }
  return out;
}

} // namespace pessoa::sql
