// The lookups and conditional appends of one topic, at the leaders of its partitions. On the loop; documented in pessoa/keyed_topic.hpp.
#pragma once

#include "client/rpc/engine.hpp"
#include "pessoa/keyed_topic.hpp"

namespace pessoa::client {

struct conditional_append {
  std::string key;
  std::optional<int64_t> expected;
  std::vector<record> records;
};

class key_calls : public std::enable_shared_from_this<key_calls> {
public:
  using entries = std::vector<std::optional<keyed_record>>;

  static kj::Promise<result<std::shared_ptr<key_calls>>> open(engine& core, const std::string& topic);
  explicit key_calls(const known_topic& topic)
      : name_(topic.info.name), id_(topic.id),
        partitions_(static_cast<int32_t>(topic.info.partitions.size())) {}

  [[nodiscard]] const topic_id& id() const { return id_; }
  [[nodiscard]] int32_t partitions() const { return partitions_; }

  kj::Promise<result<entries>> get(engine& core, std::vector<std::string> keys);
  kj::Promise<result<history_page>> history(engine& core, const std::string& key, int64_t from, size_t limit);
  kj::Promise<result<delivery>> append_if(engine& core,
                                          const std::shared_ptr<const conditional_append>& append);

private:
  // A producer id that has one append under way at most. Each append takes the next epoch, so no sequence number is used twice.
  struct lane {
    int64_t producer = -1;
    int16_t epoch = 0;
  };
  struct lookup;
  struct attempts;

  [[nodiscard]] topic_partition place_of(const std::string& key) const;
  [[nodiscard]] result<void> check_is_same(const known_topic& topic) const;
  // Asks for the keys at these places, which are of one partition, until each has its entry.
  kj::Promise<result<void>> get_in_partition(engine& core, const std::shared_ptr<lookup>& all,
                                             std::vector<size_t> places);
  kj::Promise<result<lane>> take_lane(engine& core);
  kj::Promise<result<delivery>> send_append(engine& core, const std::shared_ptr<attempts>& append);

  const std::string name_;
  const topic_id id_;
  const int32_t partitions_;
  std::vector<lane> idle_lanes_;
};

} // namespace pessoa::client
