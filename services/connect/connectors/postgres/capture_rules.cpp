#include "services/connect/connectors/postgres/capture_rules.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

std::string identity_statement(const table_facts::part& part, const char* identity) {
  return joined("ALTER TABLE ", part.name, " REPLICA IDENTITY ", identity);
}

std::string as_remedy(const std::vector<std::string>& statements) {
  return "as the owner or a superuser, run: " + program::join(statements, "; ");
}

class examination {
public:
  examination(const catalogue& seen, const capture_history& history)
      : seen_(seen), history_(history), ours_(seen.publication), name_(quote_identifier(ours_.name)) {}

  capture_findings run() && {
    examine_options();
    for (const auto& table : seen_.tables)
      examine_table(table);
    ours_.exists ? add_tables() : create_publication();
    return std::move(out_);
  }

private:
  void refuse(std::string message, std::string remedy) {
    out_.problems.push_back(blocked(std::move(message), std::move(remedy)));
  }

  void run_or_advise(bool may_run, std::string message, std::string statement) {
    if (may_run) return out_.own_statements.push_back(std::move(statement));
    out_.add_problem(std::move(message), {std::move(statement)});
  }

  // -- tables ---

  void examine_table(const table_facts& table) {
    if (!is_capturable(table)) {
      has_unfit_table_ = true;
      return;
    }
    const auto name = table.quoted_name();
    if (!table.may_use_schema)
      out_.add_problem(
          "the user may not use the schema of " + name,
          {"GRANT USAGE ON SCHEMA " + quote_identifier(table.description.schema) + " TO " + seen_.user});
    if (!table.may_read)
      out_.add_problem("the user may not read " + name, {"GRANT SELECT ON " + name + " TO " + seen_.user});
    if (table.has_hidden_rows)
      out_.add_problem("row security hides rows of " + name + " from the snapshot",
                       {"ALTER ROLE " + seen_.user + " BYPASSRLS"});
    if (table.has_children)
      out_.notes.push_back("tables inherit from " + name
                           + ", and their rows are not in its topic: add them to the setting tables");
    examine_topic(table);
    if (has_key(table) && has_logged_partitions(table) && is_published_as_itself(table))
      examine_identity(table);
    else
      has_unfit_table_ = true;
    examine_entries(table);
  }

  bool is_capturable(const table_facts& table) {
    if (!table.exists)
      refuse(
          "there is no table " + pessoa::quoted(table.given),
          R"(write it as in SQL: public.orders, or public."Order Items"; if it was dropped or renamed, change the setting tables)");
    else if (!table.is_table)
      refuse(table.quoted_name() + " is a view, or a table that is not logged",
             "name an ordinary or a partitioned table");
    return table.exists && table.is_table;
  }

  void examine_topic(const table_facts& table) {
    if (const auto valid = check_topic_name(table.topic); !valid)
      refuse(valid.error().message, "choose another pattern as topic");
    const auto& first = *std::ranges::find(seen_.tables, table.topic, &table_facts::topic);
    if (&first != &table)
      refuse(joined("the keys of ", first.quoted_name(), " and ", table.quoted_name(),
                    " would meet in topic ", table.topic),
             "put {table} and {schema} into topic, or use a connector for each");
  }

  bool has_key(const table_facts& table) {
    const auto name = table.quoted_name();
    if (table.shape.key.empty())
      refuse("table " + name + " has no primary key", "run: ALTER TABLE " + name + " ADD PRIMARY KEY (...)");
    else if (!table.has_plain_key)
      refuse("the primary key of " + name + " is deferrable, or has a generated column",
             "give it a plain primary key");
    return table.has_plain_key;
  }

  bool has_logged_partitions(const table_facts& table) {
    for (const auto& part : table.parts)
      if (!part.is_logged)
        refuse(joined("partition ", part.name, " of ", table.quoted_name(),
                      " is unlogged or foreign, so the log lacks its changes"),
               "detach it, or run: ALTER TABLE " + part.name + " SET LOGGED");
    return std::ranges::all_of(table.parts, &table_facts::part::is_logged);
  }

  bool is_published_as_itself(const table_facts& table) {
    const auto is_ancestor = [&](const table_facts& other) {
      return std::ranges::count(table.ancestors, other.shape.id) > 0;
    };
    const auto is_above = [&](const table_facts::entry& each) {
      return each.publication == ours_.name && each.level < 0;
    };
    if (std::ranges::none_of(seen_.tables, is_ancestor) && std::ranges::none_of(table.entries, is_above))
      return true;
    refuse(table.quoted_name() + " is a partition, and its changes are published as those of its parent",
           "name the parent alone, or capture the partition with a connector of its own");
    return false;
  }

  // -- replica identity ---

  // Why the server would refuse updates under REPLICA IDENTITY FULL; empty if it would not.
  [[nodiscard]] std::string obstacle_to_full(const table_facts& table) const {
    if (table.has_virtual_columns) return "it has a virtual generated column";
    for (const auto& each : table.entries) {
      if (!each.has_updates) continue;
      if (each.has_column_list) return "publication " + each.publication + " has a column list for it";
      if (seen_.checks_generated_columns && table.has_stored_columns && !each.has_generated_columns
          && each.publication != ours_.name)
        return "publication " + each.publication + " leaves out its generated columns";
    }
    return "";
  }

  // A row filter may use only the identity's columns, and a column list must have them all.
  static bool may_use_key(const table_facts& table) {
    return std::ranges::none_of(table.entries, [](const table_facts::entry& each) {
      return each.has_updates && (each.has_row_filter || each.has_column_list);
    });
  }

  void examine_identity(const table_facts& table) {
    const auto obstacle = obstacle_to_full(table);
    const bool has_large_values = std::ranges::any_of(table.parts, &table_facts::part::has_large_values);
    std::vector<std::string> for_keys, for_values;
    for (const auto& part : table.parts) {
      const bool is_fit = part.has_key_identity || (part.has_full_identity && !table.has_virtual_columns);
      const bool takes_full = obstacle.empty() && (has_large_values || !may_use_key(table));
      if (!is_fit) for_keys.push_back(identity_statement(part, takes_full ? "FULL" : "DEFAULT"));
      if (is_fit && has_large_values && !part.has_full_identity)
        for_values.push_back(identity_statement(part, "FULL"));
    }
    if (!for_keys.empty()) report_keys(table, obstacle, for_keys);
    const bool lacks_full =
        !for_values.empty() || (has_large_values && !for_keys.empty() && !obstacle.empty());
    if (lacks_full) report_values(table, obstacle, for_values);
  }

  void report_keys(const table_facts& table, const std::string& obstacle,
                   const std::vector<std::string>& statements) {
    needs_statements_first_ = true;
    const bool is_full = std::ranges::any_of(table.parts, &table_facts::part::has_full_identity);
    const auto message =
        "table " + table.quoted_name()
        + (table.has_virtual_columns && is_full
               ? " has a virtual generated column and REPLICA IDENTITY FULL: while it is published, "
                 "the server refuses every UPDATE and DELETE on it"
               : " has a replica identity other than its primary key");
    if (obstacle.empty() || may_use_key(table)) return out_.add_problem(message, statements);
    has_unfit_table_ = true;
    refuse(message,
           "its publications filter rows or columns: make them allow REPLICA IDENTITY DEFAULT, and set that");
  }

  void report_values(const table_facts& table, const std::string& obstacle,
                     const std::vector<std::string>& statements) {
    auto problem = blocked(
        "table " + table.quoted_name() + " can have large values, which updates would leave out",
        obstacle.empty() ? as_remedy(statements)
                         : "that needs REPLICA IDENTITY FULL, under which the server would refuse the "
                           "table's updates, because "
                               + obstacle + "; change that first");
    if (obstacle.empty()) out_.statements.insert(out_.statements.end(), statements.begin(), statements.end());
    if (history_.topics.contains(table.topic)) {
      out_.notes.push_back(problem.message + "; " + problem.hint);
      out_.identity_problems.emplace(table.topic, std::move(problem));
      return;
    }
    out_.problems.push_back(std::move(problem));
    has_unfit_table_ = has_unfit_table_ || !obstacle.empty();
  }

  // -- the publication ---

  void examine_options() {
    if (!ours_.exists) return;
    if (ours_.has_other_tables)
      out_.notes.push_back(
          "publication " + ours_.name
          + " has tables that the connector does not capture, whose updates fail without a replica identity; "
            "if nobody needs them there, remove them with ALTER PUBLICATION "
          + name_ + " DROP TABLE");
    const auto needs_option = [](const table_facts& table) {
      return table.has_stored_columns && std::ranges::any_of(table.parts, [](const table_facts::part& part) {
               return !part.has_key_identity || part.has_large_values;
             });
    };
    if (seen_.checks_generated_columns && !ours_.has_generated_columns
        && std::ranges::any_of(seen_.tables, needs_option))
      out_.add_problem(
          "publication " + ours_.name
              + " leaves out generated columns: under REPLICA IDENTITY FULL, the server refuses every "
                "UPDATE and DELETE on their tables",
          {"ALTER PUBLICATION " + name_ + " SET (publish_generated_columns = stored)"});
    if (ours_.has_all_changes) return;
    // Publishing the updates of a table without a replica identity makes them fail.
    refuse(
        "publication " + ours_.name + " leaves changes out",
        ours_.has_other_tables
            ? "it has other tables too: choose another name as slot"
            : "when the tables have no other problem, run: ALTER PUBLICATION " + name_
                  + " SET (publish = 'insert, update, delete, truncate', publish_via_partition_root = true)");
  }

  void examine_entries(const table_facts& table) {
    for (const auto& each : table.entries)
      if (each.publication == ours_.name && each.level == 0 && (each.has_column_list || each.has_row_filter))
        refuse(joined("publication ", ours_.name,
                      each.has_column_list ? " has a column list for " : " filters the rows of ",
                      table.quoted_name(), ", which a snapshot would not follow"),
               "publish the table whole; the setting value can leave columns out, and where can leave out "
               "rows by a column that never changes");
  }

  void add_tables() {
    for (const auto& table : seen_.tables) {
      if (!table.is_table || !table.shape.membership.empty()) continue;
      const bool is_known = history_.topics.contains(table.topic);
      publish(!is_known && ours_.is_owned && table.is_owned,
              "publication " + ours_.name + " lacks " + table.quoted_name()
                  + (is_known ? ", which was taken out of it, or dropped and created again" : ""),
              "ALTER PUBLICATION " + name_ + " ADD TABLE " + table.own_rows());
    }
  }

  void create_publication() {
    if (history_.needs_log)
      return refuse("publication " + ours_.name + " was dropped, so changes are lost",
                    "take a new snapshot with " + command_for("connect snapshot FILE", history_.connector));
    std::vector<std::string> names(seen_.tables.size());
    std::ranges::transform(seen_.tables, names.begin(), &table_facts::own_rows);
    const auto may_publish = [](const table_facts& table) { return !table.exists || table.is_owned; };
    publish(seen_.may_create && std::ranges::all_of(seen_.tables, may_publish),
            "publication " + ours_.name + " does not exist, and the user may not create it",
            joined("CREATE PUBLICATION ", name_, " FOR TABLE ", program::join(names, ", "),
                   " WITH (publish_via_partition_root = true",
                   seen_.checks_generated_columns ? ", publish_generated_columns = stored)" : ")"));
  }

  // Publishing a table that has no usable replica identity makes its updates fail.
  void publish(bool may_run, std::string message, std::string statement) {
    if (may_run || (!has_unfit_table_ && !needs_statements_first_))
      return run_or_advise(may_run, std::move(message), std::move(statement));
    refuse(std::move(message), "mend the problems of the tables first");
    if (!has_unfit_table_) out_.statements.push_back(std::move(statement));
  }

  const catalogue& seen_;
  const capture_history& history_;
  const publication_facts& ours_;
  std::string name_; // quoted
  capture_findings out_;
  bool has_unfit_table_ = false, needs_statements_first_ = false;
};

} // namespace

void capture_findings::add_problem(std::string message, const std::vector<std::string>& remedy) {
  problems.push_back(blocked(std::move(message), as_remedy(remedy)));
  for (const auto& statement : remedy)
    if (std::ranges::count(statements, statement) == 0) statements.push_back(statement);
}

result<void> capture_findings::verdict() const {
  if (problems.empty()) return {};
  auto first = problems.front();
  if (problems.size() > 1)
    first.message +=
        joined(" (pessoa connect check lists all ", std::to_string(problems.size()), " problems)");
  return first;
}

capture_findings examine_catalogue(const catalogue& seen, const capture_history& history) {
  return examination{seen, history}.run();
}

} // namespace pessoa::connect
