// Publishes the columns of a CSV load, so that the description stays true of the topic's earlier records.
#pragma once

#include "pessoa/cluster.hpp"
#include "services/formats/column_types.hpp"
#include "services/program/console.hpp"
#include "services/types/description.hpp"

namespace pessoa::cli {

class load_description {
public:
  load_description(program::console& term, client::cluster cluster, const client::topic_info& topic,
                   std::vector<formats::declared_column> declared)
      : term_(term), cluster_(std::move(cluster)), topic_(topic), declared_(std::move(declared)) {}

  // Call it before the first record of each file is sent. It blocks, and a failure is only a warning.
  void add_file(const std::vector<std::string>& names);

private:
  client::result<void> publish(const types::record_description& file);
  // The earlier records, of which the description must also be true. Sets `is_given_up_` if nothing can be said.
  client::result<std::optional<types::record_description>>
  find_earlier(const types::record_description& file);
  void warn_of_undeclared(const types::record_description& file);

  program::console& term_;
  client::cluster cluster_;
  client::topic_info topic_;
  std::vector<formats::declared_column> declared_;
  std::optional<types::record_description> published_; // as last read or written
  bool is_given_up_ = false;
};

} // namespace pessoa::cli
