#include "services/connect/connectors/chain_sink.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/compression.hpp"
#include "services/connect/connectors/findings.hpp"
#include "services/connect/runtime/appending_sink.hpp"
#include "services/connect/runtime/comparing_sink.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace pessoa::connect {

namespace {

constexpr size_t offset_digits = 20;
constexpr const char* probe_name = ".pessoa-probe";
constexpr const char* restores_directory =
    "_restored-as/"; // has an empty object for each new id of the topic

std::string topic_directory(const client::topic_info& topic, const std::string& id) {
  return topic.name + '/' + id + '/';
}
std::string partition_directory(const sink_partition& of, const std::string& id) {
  return joined(topic_directory(of.topic, id), of.index, '/');
}

// Removes the first line, and returns it.
std::string_view take_first_line(std::string_view& text) {
  const auto line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line;
}

class chain_sink final : public appending_sink, public comparing_sink {
public:
  chain_sink(settings& given, std::unique_ptr<chain_store> store)
      : store_(std::move(store)), format_(read_line_format(given)),
        compresses_(given.choice("compression", {"none", "zstd"}) == "zstd"),
        limits_{given.bytes("object_size", 16 << 20, 1, 1 << 30),
                given.duration("object_age", std::chrono::seconds{60})} {}

  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }
  [[nodiscard]] batch_limits limits() const override { return limits_; }
  // Whole records have their headers, and a restore needs all of them.
  result<bool> appends(const sink_partition& /*partition*/) override {
    return format_ == line_format::values;
  }
  check_report check_all(const check_context& context) override {
    size_t name_bytes_max = 0;
    for (const auto& partition : context.partitions)
      name_bytes_max = std::max(name_bytes_max, object_name(partition, 0).size());
    check_report report;
    if (!store_->check(name_bytes_max, report)) return report;
    for (const auto& partition : context.partitions)
      add_problem(report, find_position(partition));
    return report;
  }
  result<notes> reset() override {
    return notes{"no object was deleted, and the sink goes on behind the last one: to write all again, "
                 "choose a new prefix or directory"};
  }

  result<std::optional<int64_t>> open(const sink_partition& partition) override {
    PESSOA_CHECK(probe());
    PESSOA_CHECK(describe(partition.topic));
    PESSOA_CHECK(store_->recover(partition_directory(partition, partition.topic.id)));
    return find_position(partition);
  }

  result<rejections> write(const sink_batch& batch) override {
    std::string lines;
    if (auto refused = append_lines(lines, batch, format_); !refused.empty()) return refused;
    std::vector<uint8_t> compressed;
    if (compresses_) zstd_codec.compress(as_bytes(lines), 0, compressed);
    const auto name = object_name(batch.of, batch.from);
    const auto stored = store_->create(name, compresses_ ? as_text(compressed) : lines, batch.next);
    if (!stored && stored.error().code == ec::message_too_large)
      return rejections{{std::nullopt, stored.error().message}};
    PESSOA_TRY(const bool created, stored);
    if (!created) return unavailable("another worker has written " + name);
    return rejections{};
  }

  result<std::vector<int64_t>> batch_starts(const sink_partition& partition) override {
    std::set<int64_t> starts;
    PESSOA_CHECK(
        store_->list(partition_directory(partition, partition.topic.id), [&starts](std::string_view name) {
          if (const auto start = chain_offset(name)) starts.insert(*start);
        }));
    return std::vector<int64_t>{starts.begin(), starts.end()};
  }

  result<std::optional<size_t>> count_stored(const sink_batch& batch) override {
    std::string lines;
    const auto refused = append_lines(lines, batch, format_);
    PESSOA_TRY(const auto content, read_lines(batch.of, batch.from));
    std::string_view stored = content;
    for (std::string_view wanted = lines; !wanted.empty();) {
      const auto line = take_first_line(wanted);
      do {
        if (stored.empty()) return std::optional<size_t>{};
      } while (take_first_line(stored) != line);
    }
    return std::optional{batch.records.size() - refused.size()};
  }

  sink_events take_events() override { return {store_->take_warnings(), {}}; }

private:
  static std::string plain_name(const sink_partition& of, int64_t from) {
    return fmt::format("{}{:0{}}.jsonl", partition_directory(of, of.topic.id), from, offset_digits);
  }
  [[nodiscard]] std::string object_name(const sink_partition& of, int64_t from) const {
    return plain_name(of, from) + (compresses_ ? ".zst" : "");
  }

  // The setting `compression` may have changed since. An object that is gone or damaged has no lines.
  result<std::string> read_lines(const sink_partition& of, int64_t from) {
    PESSOA_TRY(auto plain, store_->read(plain_name(of, from)));
    if (plain) return std::move(*plain);
    PESSOA_TRY(const auto compressed, store_->read(plain_name(of, from) + ".zst"));
    if (!compressed) return std::string{};
    const auto expanded = decompress(compression::zstd, as_bytes(*compressed), INT32_MAX);
    return expanded ? std::string{as_text(*expanded)} : std::string{};
  }

  result<std::optional<int64_t>> find_position(const sink_partition& partition) {
    const auto stored_for = [&](const std::string& id) {
      return find_end(partition_directory(partition, id));
    };
    if (auto stored = stored_for(partition.topic.id); !stored || *stored) return stored;
    for (const auto& origin : partition.topic.origins) {
      PESSOA_CHECK(check_other_restores(partition, origin.id));
      if (partition.index == 0) PESSOA_CHECK(check_added_partitions(partition.topic, origin.id));
    }
    return find_origin_offset(partition, stored_for, [&](const std::string& id, int64_t offset) {
      return joined("move the object that covers offset ", offset, " and all later ones out of ",
                    partition_directory(partition, id), ", or choose a new prefix or directory");
    });
  }

  result<std::set<std::string>> first_names_in(const std::string& directory) {
    std::set<std::string> out;
    PESSOA_CHECK(store_->list(
        directory, [&out](std::string_view name) { out.emplace(name.substr(0, name.find('/'))); }));
    return out;
  }

  // The same topic may have been restored before, as in a rehearsal.
  result<void> check_other_restores(const sink_partition& partition, const std::string& former_id) {
    const auto& topic = partition.topic;
    PESSOA_TRY(const auto ids, first_names_in(topic_directory(topic, former_id) + restores_directory));
    for (const auto& id : ids) {
      if (descends_from(topic, id)) continue;
      PESSOA_TRY(const auto end, find_end(partition_directory(partition, id)));
      if (end)
        return blocked(
            "the destination is ahead of the restored cluster: it has records from another restore of topic "
                + topic.name,
            joined("move ", topic_directory(topic, id), " away, or choose a new prefix or directory",
                   if_records_are_shared, "move the objects of each partition from there to ",
                   topic_directory(topic, former_id)));
    }
    return {};
  }

  result<void> check_added_partitions(const client::topic_info& topic, const std::string& former_id) {
    PESSOA_TRY(const auto names, first_names_in(topic_directory(topic, former_id)));
    for (const auto& name : names) {
      if (parse_offset(name).value_or(0) < std::ssize(topic.partitions)) continue;
      const auto directory = topic_directory(topic, former_id) + name + '/';
      PESSOA_TRY(const auto end, find_end(directory));
      if (end)
        return blocked("the destination is ahead of the restored cluster: it has partition " + name
                           + " of topic " + topic.name + ", which was added after the backup",
                       "move " + directory + " away, or choose a new prefix or directory");
    }
    return {};
  }

  // The offset behind the last object.
  result<std::optional<int64_t>> find_end(const std::string& directory) {
    std::string last;
    PESSOA_CHECK(store_->list(directory, [&last](std::string_view name) {
      if (chain_offset(name) && name > last) last = name;
    }));
    if (last.empty()) return std::optional<int64_t>{};
    PESSOA_TRY(const auto next, store_->next_offset(directory + last));
    if (next > chain_offset(last)) return next;
    return blocked(directory + last + " has lost its next-offset attribute",
                   "copy objects with their metadata, or choose a new prefix or directory");
  }

  result<void> probe() {
    for (int i = 0; i < 2 && !probed_; ++i) {
      PESSOA_TRY(const bool created, store_->create(probe_name, "", 0));
      probed_ = !created;
    }
    if (probed_) return {};
    return blocked("the server ignores If-None-Match, so records could be doubled or lost",
                   "use a server with conditional writes");
  }

  result<void> describe(const client::topic_info& topic) {
    auto& partitions = described_[topic.id];
    if (partitions >= topic.partitions.size()) return {};
    const program::json description{{"version", 1},
                                    {"topic", topic.name},
                                    {"partitions", topic.partitions.size()},
                                    {"format", format_ == line_format::json ? "json" : "values"},
                                    {"config", topic.config}};
    PESSOA_CHECK(store_->replace(joined(topic_directory(topic, topic.id), topic_description_name),
                                 program::print(description) + '\n'));
    for (const auto& origin : topic.origins)
      PESSOA_CHECK(store_->replace(topic_directory(topic, origin.id) + restores_directory + topic.id, ""));
    partitions = topic.partitions.size();
    return {};
  }

  std::unique_ptr<chain_store> store_;
  line_format format_;
  bool compresses_;
  batch_limits limits_;
  bool probed_ = false;
  std::map<std::string, size_t> described_; // partitions, by topic id
};

} // namespace

std::unique_ptr<sink> make_chain_sink(settings& given, std::unique_ptr<chain_store> store) {
  return std::make_unique<chain_sink>(given, std::move(store));
}

std::optional<int64_t> parse_offset(std::string_view digits) {
  const auto number = program::parse_integer(digits, 0, INT64_MAX, "an offset");
  return number ? std::optional{*number} : std::nullopt;
}

std::optional<int64_t> chain_offset(std::string_view file_name) {
  const auto suffix = file_name.substr(std::min(offset_digits, file_name.size()));
  return suffix == ".jsonl" || suffix == ".jsonl.zst" ? parse_offset(file_name.substr(0, offset_digits))
                                                      : std::nullopt;
}

} // namespace pessoa::connect
