// A record's delay or due time as its header. Pure.
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"
#include "schema/due_time.hpp"
#include "schema/index_errors.hpp"

namespace pessoa::client {

[[nodiscard]] inline bool has_setting(const topic_info& topic, std::string_view name) {
  const auto found = topic.config.find(std::string{name});
  return found != topic.config.end() && found->second == "true";
}

// How far ahead the topic's records may be due; -1 without index.due.
[[nodiscard]] inline int64_t due_horizon_of(const topic_info& topic) {
  if (!has_setting(topic, index_due_setting)) return -1;
  topic_config config;
  if (const auto found = topic.config.find("index.due.max.ms"); found != topic.config.end())
    static_cast<void>(config.set(found->first, found->second));
  return config.index_due_max_ms;
}

// The header's value. It is checked here, because a node would refuse the whole batch. Requires: the record has a delay or a due time.
template <class Record>
result<std::string> due_header_of(const Record& record, std::string_view topic, int64_t horizon_ms,
                                  timestamp now) {
  if (record.delay && record.due_ms)
    return {ec::invalid_argument, "a record has a delay or a due time, not both"};
  if (record.delay && record.delay->count() < 0)
    return {ec::invalid_argument, "a record's delay must not be negative"};
  if (horizon_ms < 0) return index_is_missing(topic, index_due_setting);
  if (record.delay ? record.delay->count() > horizon_ms : *record.due_ms > now.value() + horizon_ms)
    return {ec::invalid_record,
            joined("a record is due more than index.due.max.ms=", horizon_ms,
                   " ahead: check its unit, or raise that setting of topic ", pessoa::quoted(topic))};
  auto text = std::to_string(record.delay ? now.value() + record.delay->count() : *record.due_ms);
  if (const auto valid = parse_due_time(text); !valid)
    return {ec::invalid_record, joined("the due time ", text, ' ', valid.error().message)};
  return text;
}

} // namespace pessoa::client
