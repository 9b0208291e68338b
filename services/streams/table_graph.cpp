// Builds the chains of nodes that read and group a table.
#include "pessoa/streams/topology.hpp"

namespace pessoa::streams {

detail::handle topology::read_rows(std::string topic, detail::row_node rows) {
  // The row operator takes its records undecoded.
  detail::source_node source{
      .topic = std::move(topic), .repartition = {}, .decode = {}, .sees_tombstones = true, .is_table = true};
  return detail::handle{graph_, graph_->add({std::move(source), {}})}.then(std::move(rows));
}

detail::handle detail::group_rows(const handle& rows, const std::string& name) {
  const auto same_key = [](const element& change, std::string& out) {
    out += change.key.value_or("");
    return true;
  };
  rows.then(repartition_node{name, same_key, encode<std::string>});
  auto source = make_source<std::string, std::string>(rows.of->repartition_topic(name), {});
  source.repartition = name;
  return {rows.of, rows.of->add({std::move(source), {}})};
}

} // namespace pessoa::streams
