// For the migrations that rewrite the state of a query over a stream. docs/internals/formats/streams.md
#pragma once

#include "services/query/topic_reader.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/values/comparison.hpp"

namespace pessoa::query {

using line_sink = std::function<void(const std::string&)>;

// The letter and the closing time before a window's key.
inline constexpr size_t window_prefix_bytes = 9;

inline bool is_untyped(const sql::expression& key) {
  return key.of == sql::type::member && family_of(key) == sql::type_family::none;
}

inline sql::value respell_time(sql::value stored, const types::time_zone& zone) {
  const auto* text = std::get_if<std::string>(&stored);
  auto time = text != nullptr ? sql::normal_time(*text, zone) : std::nullopt;
  return time ? sql::make_respelt(*text, std::move(*time)) : stored;
}

// Returns the topic.
inline client::result<client::topic_info> read_state(const client::cluster& cluster, const std::string& name,
                                                     const line_sink& say, const record_visitor& visit) {
  constexpr size_t fetch_bytes = 4 << 20;
  PESSOA_TRY(auto topic, cluster.topic(name));
  PESSOA_TRY(auto reader, topic_reader::open(cluster, topic, fetch_bytes, say));
  PESSOA_CHECK(reader.note_ends());
  while (!reader.is_done())
    PESSOA_CHECK(reader.read(visit));
  return topic;
}

} // namespace pessoa::query
