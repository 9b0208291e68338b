#include "tests/sql/runner/memory_topics.hpp"

#include "schema/base/json_io.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::sql_cases {

namespace {

constexpr int64_t default_timestamp_ms = 1'767'607'200'000; // 2026-01-05T10:00:00Z
constexpr size_t records_per_turn = 4;

// Replaces $n by the number, and $60n by the number with zeros up to that width.
std::string fill_in(std::string text, size_t number) {
  const auto digits = std::to_string(number);
  for (auto at = text.find('$'); at != std::string::npos; at = text.find('$', at + 1)) {
    size_t width = 0;
    const char* const end = std::from_chars(text.data() + at + 1, text.data() + text.size(), width).ptr;
    if (*end != 'n') continue;
    text.replace(at, static_cast<size_t>(end - text.data()) + 1 - at,
                 std::string(width - std::min(width, digits.size()), '0') + digits);
  }
  return text;
}

client::record read_record(line rest, size_t partition_count) {
  client::record out;
  for (;;) {
    if (rest.take("key=")) {
      out.key = rest.take_text();
    } else if (rest.take("time=")) {
      out.timestamp_ms = static_cast<int64_t>(rest.take_count());
    } else if (rest.take("partition=")) {
      const auto partition = rest.take_count();
      if (partition >= partition_count) rest.fail("the topic has no such partition");
      out.partition = static_cast<int32_t>(partition);
    } else if (rest.take("header=")) {
      auto name = rest.take_text();
      out.headers.push_back({std::move(name), rest.take_text()});
    } else {
      break;
    }
  }
  if (rest.take("tombstone"))
    out.value = std::nullopt;
  else if (rest.text.starts_with('"'))
    out.value = rest.take_text();
  else if (rest.text.starts_with('{'))
    out.value = std::exchange(rest.text, {});
  else
    rest.fail("a record ends with an object, a JSON string or 'tombstone'");
  rest.expect_end();
  return out;
}

nlohmann::json read_members(const line& rest) {
  auto members = json_io::try_parse<nlohmann::json>(rest.text.empty() ? "{}" : rest.text);
  if (!members.is_object()) rest.fail(rest.text + " is no JSON object");
  return members;
}

int64_t count_records(const memory_topic& topic) {
  size_t count = 0;
  for (const auto& each : topic.partitions())
    count += each.size();
  return static_cast<int64_t>(count);
}

class memory_reader final : public query::source_reader {
public:
  memory_reader(std::string_view name, const memory_topic& topic)
      : name_(name), topic_(topic),
        positions_(topic.partitions().size()), progress_{.wanted = count_records(topic)} {}

  [[nodiscard]] bool is_done() const override { return progress_.read == progress_.wanted; }
  [[nodiscard]] client::scan_progress progress() const override { return progress_; }

  client::result<void> read_batches(const query::batch_visitor& visit) override {
    const auto partition = turn_++ % positions_.size();
    const auto& records = topic_.partitions()[partition];
    auto& offset = positions_[partition];
    for (const auto end = std::min(offset + records_per_turn, records.size()); offset < end; ++offset) {
      // A copy, because a query must not rely on a record's bytes after its visit.
      const auto each = records[offset];
      client::received record{name_,
                              static_cast<int32_t>(partition),
                              static_cast<int64_t>(offset),
                              each.timestamp_ms.value_or(default_timestamp_ms),
                              each.key,
                              each.value,
                              {}};
      for (const auto& header : each.headers)
        record.headers.push_back({header.key, header.value});
      ++progress_.read;
      visit({&record, 1});
    }
    return {};
  }

private:
  std::string_view name_;
  const memory_topic& topic_;
  std::vector<size_t> positions_; // by partition
  client::scan_progress progress_;
  size_t turn_ = 0;
};

} // namespace

void memory_topic::append(const std::vector<line>& records) {
  for (auto each : records) {
    if (!each.take("repeat=")) {
      place(read_record(each, partitions_.size()));
      continue;
    }
    const auto count = each.take_count();
    for (size_t number = 0; number < count; ++number)
      place(read_record({each.number, fill_in(each.text, number)}, partitions_.size()));
  }
}

void memory_topic::place(client::record record) {
  size_t partition = 0;
  if (record.partition)
    partition = static_cast<size_t>(*record.partition);
  else if (record.key && partition_of_key_.contains(*record.key))
    partition = partition_of_key_.at(*record.key);
  else
    partition = turn_++ % partitions_.size();
  if (record.key) partition_of_key_.try_emplace(*record.key, partition);
  partitions_[partition].push_back(std::move(record));
}

void memory_topic::describe(const block& columns) {
  auto whole = read_members(columns.head);
  for (auto each : columns.body) {
    auto name = each.take_text();
    auto type = each.take_word();
    auto column = read_members(each);
    column["name"] = std::move(name);
    column["type"] = std::move(type);
    whole["columns"].push_back(std::move(column));
  }
  auto decoded = types::decode_description(json_io::print(whole));
  if (!decoded) columns.head.fail(decoded.error().message);
  description_ = std::make_shared<const types::record_description>(std::move(*decoded));
}

client::result<std::vector<int64_t>> memory_supply::note_ends(const wait_check& /*check*/) {
  std::vector<int64_t> offsets;
  for (const auto& each : query_.topics)
    offsets.push_back(count_records(topics_.at(each.name)));
  is_open_.resize(offsets.size());
  return offsets;
}

client::result<std::unique_ptr<query::source_reader>> memory_supply::open(size_t source) {
  PESSOA_ASSERT(!is_open_.at(source), source);
  is_open_[source] = true;
  return open_ahead(source);
}

client::result<std::unique_ptr<query::source_reader>> memory_supply::open_ahead(size_t source) {
  const auto& name = query_.topics.at(source).name;
  return std::unique_ptr<query::source_reader>{std::make_unique<memory_reader>(name, topics_.at(name))};
}

} // namespace pessoa::sql_cases
