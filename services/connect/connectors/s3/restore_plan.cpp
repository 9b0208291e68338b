// A chain's position is the first offset of its next object, the bytes taken of that, and the first offset of its first object.
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/schema_guard.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/chain_sink.hpp"
#include "services/connect/connectors/names.hpp"
#include "services/connect/connectors/s3/reading_plan.hpp"
#include "services/program/json.hpp"

namespace pessoa::connect {

namespace {

// A record's bytes may be written as \u0000.
constexpr size_t restored_line_bytes_max = 100 << 20;
constexpr const char* archive_subject = "archive";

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

// A sink's other objects beside its chains are empty.
bool is_description(const std::string& key) { return key.ends_with(joined('/', topic_description_name)); }

// The original's timestamps must be accepted and kept, and its replicas may have been more. The ids of a guard belong to
// the original's subject.
std::map<std::string, std::string> restorable(std::map<std::string, std::string> config) {
  std::erase_if(config, [](const auto& entry) {
    return entry.first.starts_with("message.timestamp.") || entry.first == "min.insync.replicas"
           || entry.first == key_guard_setting || entry.first == value_guard_setting;
  });
  return config;
}

class restore_plan final : public reading_plan {
public:
  restore_plan(s3_bucket& client, doubt_book& doubts, std::string topic_pattern)
      : client_(client), doubts_(doubts), topic_pattern_(std::move(topic_pattern)) {}

  [[nodiscard]] size_t line_bytes_max() const override { return restored_line_bytes_max; }

  void saw_description(const std::string& key) override { described_.insert(key); }

  // The first object that is listed begins the chain, whether or not it can be read.
  bool has_unread(const s3_object& object, source_batch& batch) override {
    const auto link = link_of(object.key);
    if (!link) {
      if (object.size > 0 && !is_description(object.key) && ++foreign_objects_ <= named_objects_max)
        batch.warnings.push_back(client_.name_of(object.key)
                                 + " is not an object of a sink, and is not restored");
      return false;
    }
    auto position = position_of(*link);
    if (!position
        || (link->from < position->first && position->from == position->first && position->taken == 0)) {
      position = place{link->from, 0, link->from};
      store_place(*link, *position, batch);
    } else if (position->first < 0) {
      position->first = std::min(link->from, position->from - (position->taken == 0 ? 1 : 0));
      store_place(*link, *position, batch);
    }
    if (link->from >= position->from) unfinished_.insert(link->position_key());
    return link->from >= position->from || link->from < position->first;
  }

  void listing_ended(source_batch& batch) override {
    if (stored.empty() && described_.empty())
      doubts_.holds(
          archive_subject, "missing",
          blocked("no objects of a sink were found", "give restore a prefix above their topic.json"));
    else
      doubts_.release(archive_subject);
    for (const auto& entry : stored)
      if (const auto at = parse_place(entry.second);
          (at.taken > 0 || at.from == at.first) && !unfinished_.contains(entry.first))
        doubts_.holds(entry.first, std::to_string(at.from),
                      blocked(joined("the object for offset ", at.from, " in ",
                                     client_.name_of(entry.first.substr(entry.first.find('/') + 1)),
                                     " was deleted before its end was read"),
                              "put it back"));
    if (std::exchange(foreign_objects_, 0) > named_objects_max)
      batch.warnings.emplace_back("further objects are not objects of a sink, and are not restored");
    unfinished_.clear();
    begun_.clear();
    topics_.clear();
  }

  result<std::optional<object_place>> begin(const s3_object& object, source_batch& batch) override {
    const auto link = link_of(object.key).value_or(chain_link{});
    const auto position = position_of(link).value_or(place{});
    if (link.from < position.first)
      return blocked(joined(client_.name_of(object.key),
                            " has appeared after the restore of its partition began at offset ",
                            position.first),
                     "move it away; or delete the restored topic, and run pessoa connect reset");
    if (const auto tried = begun_.find(link.directory);
        tried != begun_.end() && tried->second == position.from)
      return std::optional<object_place>{};
    begun_[link.directory] = position.from;
    if (position.from != link.from)
      return blocked(
          joined("the object for offset ", position.from, " is missing in ", client_.name_of(link.directory)),
          "put it back; the objects behind it wait");
    if (link.from == position.first && position.taken == 0 && is_start_in_doubt(link))
      return std::optional<object_place>{};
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
    return std::optional{object_place{position.taken}};
  }

  void convert(source_record& line) override {
    line.topic = topic_;
    decode_json_line(line, true);
  }

  void advance(const object_reader& reader, bool finished, source_batch& batch) override {
    const auto link = link_of(reader.object().key).value_or(chain_link{});
    const auto first = position_of(link).value_or(place{}).first;
    doubts_.release(link.position_key());
    store_place(link, finished ? place{next_, 0, first} : place{link.from, reader.taken(), first}, batch);
  }

private:
  struct place {
    int64_t from = 0, taken = 0;
    int64_t first = -1; // -1: not stored
  };

  bool is_start_in_doubt(const chain_link& oldest) {
    const auto subject = "start/" + oldest.directory;
    if (oldest.from == 0) doubts_.release(subject);
    return oldest.from > 0
           && doubts_.holds(subject, std::to_string(oldest.from),
                            blocked(joined(client_.name_of(oldest.directory), " begins at offset ",
                                           oldest.from, ", so the topic would lack the earlier records"),
                                    "if the sink has written earlier objects, put them back"));
  }

  static place parse_place(const std::string& text) {
    place out;
    std::istringstream{text} >> out.from >> out.taken >> out.first;
    return out;
  }

  void store_place(const chain_link& link, const place& at, source_batch& batch) {
    store(link.position_key(), joined(at.from, ' ', at.taken, ' ', at.first), batch);
  }

  [[nodiscard]] std::optional<place> position_of(const chain_link& link) const {
    const auto found = stored.find(link.position_key());
    if (found == stored.end()) return std::nullopt;
    return parse_place(found->second);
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
    PESSOA_TRY(const auto reply, client_.send("GET", key));
    PESSOA_CHECK(outcome_of(reply));
    try {
      const auto description = json_io::parse<program::json>(reply.answer.body);
      if (description.at("version") != 1)
        return blocked(client_.name_of(key) + " was written by a newer release", "upgrade this program");
      if (description.at("format") != "json")
        return blocked(client_.name_of(directory) + " has values alone", "read it without restore");
      return client::new_topic{
          fill_name(topic_pattern_, {{"topic", description.at("topic").get<std::string>()}}),
          description.at("partitions").get<int32_t>(), std::nullopt,
          restorable(description.at("config").get<std::map<std::string, std::string>>())};
    } catch (const program::json::exception&) {
      return blocked(client_.name_of(key) + " is damaged", "restart the sink, which writes it again");
    }
  }

  s3_bucket& client_;
  doubt_book& doubts_;
  size_t foreign_objects_ = 0; // in this listing
  std::string topic_pattern_;
  std::set<std::string> described_;                 // the keys of all topic.json
  std::map<std::string, client::new_topic> topics_; // by directory
  std::set<std::string> unfinished_;                // keys of the positions that the listing has objects for
  std::map<std::string, int64_t> begun_; // by directory: the last object that was tried since the listing
  std::string topic_;                    // of the current object
  int64_t next_ = 0;                     // likewise
};

} // namespace

std::unique_ptr<reading_plan> make_restore_plan(s3_bucket& client, doubt_book& doubts,
                                                std::string topic_pattern) {
  return std::make_unique<restore_plan>(client, doubts, std::move(topic_pattern));
}

} // namespace pessoa::connect
