// A chain's position is the first offset of its next object, and the bytes taken of that.
#include "connect/connectors/chain_sink.hpp"
#include "connect/connectors/names.hpp"
#include "connect/connectors/s3/reading_plan.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "tools/common/program/json.hpp"

namespace pessoa::connect {

namespace {

// A record's bytes may be written as \u0000.
constexpr size_t restored_line_bytes_max = 100 << 20;

struct chain_link {
  std::string topic_directory, directory; // each with its slash
  int64_t from = 0;

  [[nodiscard]] std::string position_key() const { return "chain/" + directory; }
};

std::optional<chain_link> link_of(const std::string& key) {
  const auto name = key.rfind('/') + 1;
  const auto from = chain_offset(std::string_view{key}.substr(name));
  if (!from || name < 2) return std::nullopt;
  return chain_link{key.substr(0, key.rfind('/', name - 2) + 1), key.substr(0, name), *from};
}

// The original's timestamps must be accepted and kept, and its replicas may have been more.
std::map<std::string, std::string> restorable(std::map<std::string, std::string> config) {
  std::erase_if(config, [](const auto& entry) {
    return entry.first.starts_with("message.timestamp.") || entry.first == "min.insync.replicas";
  });
  return config;
}

class restore_plan final : public reading_plan {
public:
  restore_plan(s3_client& client, std::string topic_pattern)
      : client_(client), topic_pattern_(std::move(topic_pattern)) {}

  [[nodiscard]] size_t line_bytes_max() const override { return restored_line_bytes_max; }

  void saw_description(const std::string& key) override { described_.insert(key); }

  bool has_unread(const s3_object& object) override {
    const auto link = link_of(object.key);
    return link && link->from >= position_of(*link).value_or(place{}).from;
  }

  void listing_ended(source_batch& batch) override {
    if (stored.empty() && described_.empty())
      batch.warnings.emplace_back(
          "no objects of a sink were found; restore needs a prefix above their topic.json");
    topics_.clear();
  }

  result<int64_t> begin(const s3_object& object, source_batch& batch) override {
    const auto link = link_of(object.key).value_or(chain_link{});
    const auto position = position_of(link);
    if (position && position->from != link.from)
      return blocked(joined("the object for offset ", position->from, " is missing in ",
                            client_.name_of(link.directory)),
                     "put it back; the objects behind it wait");
    if (!position && link.from > 0)
      batch.warnings.push_back(joined(client_.name_of(link.directory), " begins at offset ", link.from));
    if (!topics_.contains(link.topic_directory)) {
      PESSOA_TRY(auto described, read_topic(link.topic_directory));
      batch.topics.push_back(topics_[link.topic_directory] = std::move(described));
    }
    topic_ = topics_.at(link.topic_directory).name;
    PESSOA_TRY(const auto next, client_.next_offset(object.key));
    next_ = next.value_or(-1);
    if (next_ <= link.from)
      return blocked(client_.name_of(object.key) + " has lost its next-offset metadata",
                     "copy objects with their metadata");
    return position.value_or(place{}).taken;
  }

  void convert(source_record& line) override {
    line.topic = topic_;
    decode_json_line(line, true);
  }

  void advance(const s3_object& object, int64_t taken, bool finished, source_batch& batch) override {
    const auto link = link_of(object.key).value_or(chain_link{});
    store(link.position_key(), finished ? joined(next_, " 0") : joined(link.from, ' ', taken), batch);
  }

private:
  struct place {
    int64_t from = 0, taken = 0;
  };

  [[nodiscard]] std::optional<place> position_of(const chain_link& link) const {
    const auto found = stored.find(link.position_key());
    if (found == stored.end()) return std::nullopt;
    place out;
    std::istringstream{found->second} >> out.from >> out.taken;
    return out;
  }

  result<client::new_topic> read_topic(const std::string& directory) {
    const auto key = joined(directory, topic_description_name);
    // TOPIC/ID/: records of two topics in one would be in no order.
    const bool is_by_name = topic_pattern_.find("{topic}") != topic_pattern_.npos;
    const auto siblings =
        is_by_name ? directory.substr(0, directory.rfind('/', directory.size() - 2) + 1) : "";
    for (const auto& other : described_)
      if (other != key && other.starts_with(siblings))
        return blocked(client_.name_of(key) + " and " + client_.name_of(other)
                           + " would be restored into one topic",
                       "choose one with a longer prefix, or put {topic} into topic");
    PESSOA_TRY(const auto answer, client_.send("GET", key));
    if (!answer.succeeded()) return client_.failure("read", key, answer);
    try {
      const auto description = cli::json::parse(answer.body);
      if (description.at("version") != 1)
        return blocked(client_.name_of(key) + " was written by a newer release", "upgrade this program");
      if (description.at("format") != "json")
        return blocked(client_.name_of(directory) + " has values alone", "read it without restore");
      return client::new_topic{
          fill_name(topic_pattern_, {{"topic", description.at("topic").get<std::string>()}}),
          description.at("partitions").get<int32_t>(), std::nullopt,
          restorable(description.at("config").get<std::map<std::string, std::string>>())};
    } catch (const cli::json::exception&) {
      return blocked(client_.name_of(key) + " is damaged", "restart the sink, which writes it again");
    }
  }

  s3_client& client_;
  std::string topic_pattern_;
  std::set<std::string> described_;                 // the keys of all topic.json
  std::map<std::string, client::new_topic> topics_; // by directory
  std::string topic_;                               // of the current object
  int64_t next_ = 0;                                // likewise
};

} // namespace

std::unique_ptr<reading_plan> make_restore_plan(s3_client& client, std::string topic_pattern) {
  return std::make_unique<restore_plan>(client, std::move(topic_pattern));
}

} // namespace pessoa::connect
