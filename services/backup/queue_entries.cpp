#include "services/backup/queue_entries.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <array>
#include <limits>

namespace pessoa::backup {

namespace {

using named_state = std::pair<std::string_view, delivery_state>;
constexpr std::array<named_state, 3> saved_states{{{"ready", delivery_state::ready},
                                                   {"exhausted", delivery_state::exhausted},
                                                   {"rejected", delivery_state::rejected}}};
constexpr int64_t saved_count_max = INT64_MAX / 2;

program::json open_run_to_json(const open_run& run) {
  const auto state = run.status.is_dying() ? run.status.state : delivery_state::ready;
  return {{"first", run.first.value()},
          {"count", run.count},
          {"state", std::ranges::find(saved_states, state, &named_state::second)->first},
          {"deliveries", run.status.deliveries},
          {"suspect", run.status.suspect}};
}

program::json partition_progress_to_json(int32_t partition, const queue_progress& progress,
                                         const saved_queue_topic& topic) {
  auto open = program::json::array(), marks = program::json::array();
  for (const auto& run : progress.open)
    open.push_back(open_run_to_json(run));
  for (const auto& [id, next, ranges] : progress.retries.marks) {
    const auto name = topic.letter_topics.find(id);
    marks.push_back(
        {{"topic", name != topic.letter_topics.end() ? program::json(name->second) : program::json{}},
         {"id", to_string(id)},
         {"next", next.value()}});
    for (const auto& range : ranges)
      marks.back()["ranges"].push_back({{"begin", range.begin.value()}, {"end", range.end.value()}});
  }
  program::json out{{"partition", partition},      {"end", progress.end.value()},
                    {"open", std::move(open)},     {"dead", progress.dead},
                    {"expired", progress.expired}, {"series", progress.retries.series},
                    {"marks", std::move(marks)}};
  if (const auto& timing = progress.timing)
    out["due"] = {{"cursorMs", timing->cursor.due.value()},
                  {"cursorOffset", timing->cursor.at.value()},
                  {"floor", timing->floor.value()}};
  return out;
}

error invalid_queue_field(const program::json& in, const char* field, const std::string& expected) {
  return {ec::corrupt_data, joined("\"", field, "\" is ", pessoa::quoted(program::print(in.at(field))),
                                   ", and must be ", expected)};
}

// The library's conversions would round a fraction, and wrap a number that is too large.
template <class Number>
result<Number> queue_number(const program::json& in, const char* field, int64_t least,
                            int64_t most = std::numeric_limits<Number>::max()) {
  const auto& value = in.at(field);
  const bool fits =
      value.is_number_unsigned() ? value.get<uint64_t>() <= uint64_t{INT64_MAX} : value.is_number_integer();
  if (!fits || value.get<int64_t>() < least || value.get<int64_t>() > most)
    return invalid_queue_field(in, field, joined("a whole number from ", least, " to ", most));
  return value.get<Number>();
}

const program::json::array_t& queue_list(const program::json& in) {
  return in.get_ref<const program::json::array_t&>();
}

result<void> add_open_run(const program::json& in, queue_progress& out) {
  const auto earliest = out.open.empty() ? offset{0} : out.open.back().first + out.open.back().count;
  PESSOA_TRY(const auto first, queue_number<int64_t>(in, "first", earliest.value(), out.end.value() - 1));
  PESSOA_TRY(
      const auto count,
      queue_number<int32_t>(in, "count", 1, std::min<int64_t>(out.end.value() - first, open_records_max)));
  PESSOA_TRY(const auto deliveries, queue_number<int16_t>(in, "deliveries", 0));
  const auto name = in.at("state").get<std::string>();
  const auto* state = std::ranges::find(saved_states, std::string_view{name}, &named_state::first);
  if (state == saved_states.end()) return invalid_queue_field(in, "state", "ready, exhausted or rejected");
  out.open.push_back({offset{first}, count, {state->second, deliveries, in.at("suspect").get<bool>()}});
  return {};
}

result<void> add_retry_mark(const program::json& in, retry_state& out, saved_queue_topic& topic) {
  const auto id = parse_uuid(in.at("id").get<std::string>());
  if (!id) return invalid_queue_field(in, "id", "the id of a topic");
  PESSOA_TRY(const auto next, queue_number<int64_t>(in, "next", 0, saved_count_max));
  if (!in.at("topic").is_null()) topic.letter_topics[topic_id{*id}] = in.at("topic").get<std::string>();
  out.marks.push_back({topic_id{*id}, offset{next}});
  if (!in.contains("ranges")) return {};
  auto& ranges = out.marks.back().ranges;
  for (const auto& range : queue_list(in.at("ranges"))) {
    const auto last = ranges.empty() ? next : ranges.back().end.value();
    PESSOA_TRY(const auto begin, queue_number<int64_t>(range, "begin", last + 1, saved_count_max));
    PESSOA_TRY(const auto end, queue_number<int64_t>(range, "end", begin + 1, saved_count_max));
    ranges.push_back({offset{begin}, offset{end}});
  }
  if (ranges.size() > retry_mark::ranges_max)
    return invalid_queue_field(in, "ranges", joined("at most ", retry_mark::ranges_max));
  return {};
}

result<due_progress> due_progress_from_json(const program::json& in, offset end) {
  PESSOA_TRY(const auto due, queue_number<int64_t>(in, "cursorMs", -1));
  PESSOA_TRY(const auto at, queue_number<int64_t>(in, "cursorOffset", -1, saved_count_max));
  PESSOA_TRY(const auto floor, queue_number<int64_t>(in, "floor", 0, end.value()));
  return due_progress{{timestamp{due}, offset{at}}, offset{floor}, due_progress::uncounted};
}

result<void> add_partition_progress(const program::json& in, const std::vector<saved_partition>& partitions,
                                    saved_queue_topic& topic) {
  PESSOA_TRY(const auto index, queue_number<int32_t>(in, "partition", 0, std::ssize(partitions) - 1));
  if (topic.progress.contains(index)) return invalid_queue_field(in, "partition", "listed only once");
  auto& out = topic.progress[index];
  PESSOA_TRY(const auto end,
             queue_number<int64_t>(in, "end", 0, partitions[static_cast<size_t>(index)].end()));
  out.end = offset{end};
  if (in.contains("due")) {
    PESSOA_TRY(out.timing, due_progress_from_json(in.at("due"), out.end));
  }
  PESSOA_TRY(out.dead, queue_number<int64_t>(in, "dead", 0, saved_count_max));
  PESSOA_TRY(out.expired, queue_number<int64_t>(in, "expired", 0, saved_count_max));
  PESSOA_TRY(out.retries.series, queue_number<int64_t>(in, "series", INT64_MIN));
  for (const auto& run : queue_list(in.at("open")))
    PESSOA_CHECK(add_open_run(run, out));
  if (out.open_count() > open_records_max)
    return invalid_queue_field(in, "open", joined("at most ", open_records_max, " records"));
  for (const auto& mark : queue_list(in.at("marks")))
    PESSOA_CHECK(add_retry_mark(mark, out.retries, topic));
  if (out.retries.marks.size() > retry_state::marks_max)
    return invalid_queue_field(in, "marks", joined("at most ", retry_state::marks_max));
  return {};
}

result<saved_queue_topic> queue_topic_from_json(const program::json& in,
                                                const std::vector<saved_partition>& partitions) {
  saved_queue_topic out;
  PESSOA_TRY(out.first_partitions, queue_number<int32_t>(in, "firstPartitions", 0, std::ssize(partitions)));
  for (const auto& partition : queue_list(in.at("partitions")))
    PESSOA_CHECK(add_partition_progress(partition, partitions, out));
  return out;
}

} // namespace

program::json queue_settings_to_json(const std::map<std::string, share_settings>& queues) {
  auto out = program::json::array();
  for (const auto& [name, settings] : queues) {
    auto config = program::json::object();
    for (const auto& [key, value] : settings)
      config[key] = to_manifest_text(value);
    out.push_back({{"name", to_manifest_text(name)}, {"config", std::move(config)}});
  }
  return out;
}

program::json queue_progress_to_json(const saved_topic& topic) {
  auto out = program::json::array();
  for (const auto& [name, saved] : topic.queues) {
    auto partitions = program::json::array();
    for (const auto& [index, progress] : saved.progress)
      partitions.push_back(partition_progress_to_json(index, progress, saved));
    out.push_back({{"name", to_manifest_text(name)},
                   {"firstPartitions", saved.first_partitions},
                   {"partitions", std::move(partitions)}});
  }
  return out;
}

result<std::map<std::string, share_settings>> queue_settings_from_json(const program::json& in) {
  std::map<std::string, share_settings> out;
  for (const auto& entry : queue_list(in)) {
    const auto name = from_manifest_text(entry.at("name").get<std::string>());
    if (name.empty() || out.contains(name))
      return error{ec::corrupt_data, "the entry of queue " + pessoa::quoted(name) + " is invalid"};
    auto& settings = out[name];
    for (const auto& [key, value] : entry.at("config").get_ref<const program::json::object_t&>())
      settings[key] = from_manifest_text(value.get<std::string>());
  }
  return out;
}

result<void> add_queue_progress_from_json(const program::json& in,
                                          const std::map<std::string, share_settings>& queues,
                                          saved_topic& topic) {
  for (const auto& entry : queue_list(in)) {
    const auto name = from_manifest_text(entry.at("name").get<std::string>());
    const auto invalid = [&](const std::string& why) {
      return error{ec::corrupt_data, joined("the progress of queue ", pessoa::quoted(name), " in topic ",
                                            topic.name, " is invalid: ", why)};
    };
    if (!queues.contains(name)) return invalid("the backup has no such queue");
    auto saved = queue_topic_from_json(entry, topic.partitions);
    if (!saved) return invalid(saved.error().message);
    if (!topic.queues.emplace(name, std::move(*saved)).second) return invalid("it is listed twice");
  }
  return {};
}

} // namespace pessoa::backup
