// Lists a prefix again and again, since new keys may sort anywhere, and reads the lines that are new.
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/chain_sink.hpp"
#include "services/connect/connectors/findings.hpp"
#include "services/connect/connectors/names.hpp"
#include "services/connect/connectors/s3/object_reader.hpp"
#include "services/connect/connectors/s3/reading_plan.hpp"
#include "services/connect/runtime/measuring_source.hpp"
#include "services/connect/runtime/topic_naming.hpp"

#include <deque>
#include <sstream>

namespace pessoa::connect {

namespace {

// TOPIC/TOPIC-ID/topic.json
bool is_description_of_a_sink(const std::string& key) {
  constexpr size_t id_size = 22;
  const auto parts = split_at(key, '/');
  if (parts.size() < 3 || parts.back() != topic_description_name) return false;
  const auto& id = parts[parts.size() - 2];
  return id.size() == id_size && std::ranges::all_of(id, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '_';
         });
}

// Of the lines that were read from an object.
struct line_digest {
  int64_t count = 0;
  uint32_t checksum = 0;

  void add(std::string_view line) {
    ++count;
    checksum = crc32c(as_bytes(std::string_view{"\n"}), crc32c(as_bytes(line), checksum));
  }
  [[nodiscard]] std::string encode() const { return joined("done ", count, ' ', checksum); }
  static std::optional<line_digest> decode(const std::string& text) {
    std::istringstream in{text.substr(text.find(' ') + 1)};
    line_digest out;
    return in >> out.count >> out.checksum ? std::optional{out} : std::nullopt;
  }
  friend bool operator==(const line_digest&, const line_digest&) = default;
};

// An object's position is "TAKEN ETAG", or "done ETAG". TAKEN has the prefix "x" if the object is compressed and its name does
// not say so. The positions of the objects that were deleted last are kept, in case those return.
class plain_plan final : public reading_plan {
public:
  plain_plan(std::string topic, bool has_records, doubt_book& doubts)
      : topic_(std::move(topic)), has_records_(has_records), doubts_(doubts) {}

  bool has_unread(const s3_object& object, source_batch& batch) override {
    if (object.size == 0) return false;
    if (is_description_of_a_sink(object.key)) {
      batch.warnings.push_back(key_of(object) + " describes the topic of an S3 sink, and is not read");
      return false;
    }
    const auto position = stored.find(key_of(object));
    if (position == stored.end()) return true;
    listed_.insert(position->first);
    if (!position->second.starts_with("done ") || !object.has_etag(etag_in(position->second))) return true;
    forget(gone_prefix + object.key, batch);
    doubts_.release(key_of(object));
    return false;
  }

  void listing_ended(source_batch& batch) override {
    batch.topics.push_back({topic_});
    std::map<int64_t, std::string> gone; // by the order of their deletion
    std::vector<std::string> newly_gone;
    for (const auto& [key, value] : stored) {
      const auto name = key.substr(key.find('/') + 1);
      if (key.starts_with(gone_prefix) && !listed_.contains(object_prefix + name))
        gone[parse_offset(value).value_or(0)] = name;
      if (!key.starts_with(object_prefix) || listed_.contains(key) || stored.contains(gone_prefix + name))
        continue;
      newly_gone.push_back(name);
      if (!value.starts_with("done "))
        doubts_.report(
            blocked(key + " was deleted before its end was read", "to read the rest, put it back"));
    }
    listed_.clear();
    for (auto& name : newly_gone) {
      const auto number = gone.empty() ? 0 : gone.rbegin()->first + 1;
      store(gone_prefix + name, std::to_string(number), batch);
      gone[number] = std::move(name);
    }
    for (; gone.size() > gone_objects_max; gone.erase(gone.begin()))
      for (const auto* prefix : {object_prefix, digest_prefix, gone_prefix})
        forget(prefix + gone.begin()->second, batch);
  }

  result<std::optional<object_place>> begin(const s3_object& object, source_batch& /*batch*/) override {
    object_place from;
    read_ = line_digest{};
    expected_.reset();
    const auto position = stored.find(key_of(object));
    if (position == stored.end()) return std::optional{from};
    const auto taken = position->second.substr(0, position->second.find(' '));
    const bool is_marked = taken.starts_with('x');
    const auto found = stored.find(digest_key_of(object));
    const auto digest = found == stored.end() ? std::nullopt : line_digest::decode(found->second);
    if (object.has_etag(etag_in(position->second))) {
      from = {parse_offset(taken.substr(is_marked ? 1 : 0)).value_or(0), is_marked};
      read_ = digest;
    } else if (digest && !doubts_.was_raised(key_of(object), object.etag)) {
      expected_ = digest;
    } else if (!stored.contains(gone_prefix + object.key) && holds_replacement(object)) {
      return std::optional<object_place>{};
    }
    return std::optional{from};
  }

  bool takes(const source_record& line) override {
    if (expected_ == read_) expected_.reset();
    if (read_) read_->add(line.record.value ? *line.record.value : std::string_view{});
    return !expected_;
  }

  // A different object under the name of a deleted one is new.
  bool must_restart(const s3_object& object, bool finished, source_batch& batch) override {
    if (!expected_ || !read_ || expected_ == read_ || (!finished && read_->count < expected_->count))
      return false;
    if (stored.contains(gone_prefix + object.key))
      forget(digest_key_of(object), batch);
    else
      holds_replacement(object);
    return true;
  }

  // So the next listing misses it.
  void vanished(const s3_object& object, source_batch& batch) override {
    if (stored.contains(key_of(object))) return;
    store(key_of(object), "0 " + object.etag, batch);
    store(digest_key_of(object), line_digest{}.encode(), batch);
  }

  void convert(source_record& line) override {
    line.topic = topic_;
    if (has_records_) decode_json_line(line, false);
  }

  void advance(const object_reader& reader, bool finished, source_batch& batch) override {
    const auto taken = finished ? "done" : joined(reader.hides_compression() ? "x" : "", reader.taken());
    store(key_of(reader.object()), taken + ' ' + reader.object().etag, batch);
    if (read_) store(digest_key_of(reader.object()), read_->encode(), batch);
    forget(gone_prefix + reader.object().key, batch);
    doubts_.release(key_of(reader.object()));
  }

private:
  static constexpr const char *object_prefix = "object/", *digest_prefix = "lines/", *gone_prefix = "gone/";
  static constexpr size_t gone_objects_max = 10'000;

  bool holds_replacement(const s3_object& object) {
    return doubts_.holds(
        key_of(object), object.etag,
        blocked(key_of(object)
                    + " was replaced by other lines, so reading it from its start could repeat some",
                "write new lines to new objects"));
  }

  void forget(const std::string& key, source_batch& batch) {
    if (stored.erase(key) > 0) batch.positions[key] = std::nullopt;
  }

  static std::string key_of(const s3_object& object) { return object_prefix + object.key; }
  static std::string digest_key_of(const s3_object& object) { return digest_prefix + object.key; }
  static std::string etag_in(const std::string& position) { return position.substr(position.find(' ') + 1); }

  std::string topic_;
  bool has_records_;
  doubt_book& doubts_;
  std::set<std::string_view> listed_; // keys of `stored`
  // -- of the object that is being read ---
  std::optional<line_digest> read_;     // none: an earlier release has read its first lines
  std::optional<line_digest> expected_; // of its earlier version, while they are compared
};

class s3_source final : public source, public topic_naming, public measuring_source {
public:
  explicit s3_source(settings& given)
      : name_(given.name()), client_(given), doubts_(given), prefix_(given.text("prefix", "")),
        tasks_(static_cast<int32_t>(given.number("tasks", 1, 1, 64))),
        interval_(given.duration("interval", std::chrono::seconds{60})) {
    const bool has_records = given.choice("format", {"values", "json"}) == "json";
    if (given.flag("restore")) {
      if (given.has("format")) given.refuse("format", "cannot stand beside restore");
      restore_pattern_ = read_topic_pattern(given, {"topic"});
      plan_ = make_restore_plan(client_, doubts_, restore_pattern_);
    } else {
      topic_ = read_topic_pattern(given);
      plan_ = std::make_unique<plain_plan>(topic_, has_records, doubts_);
    }
  }

  [[nodiscard]] std::string guarantee() const override {
    return "exactly once for each version of an object";
  }
  [[nodiscard]] int32_t tasks() const override { return tasks_; }
  [[nodiscard]] std::vector<std::string> named_topics() const override {
    return {topic_.empty() ? with_wildcard(restore_pattern_, "topic") : topic_};
  }

  check_report check_all(const check_context& context) override {
    check_report report;
    if (!topic_.empty()) report.topics.push_back(topic_);
    if (!client_.check(prefix_, report)) return report;
    load(context.committed.value_or(positions{}));
    source_batch batch;
    do {
      if (!add_problem(report, list_page(batch))) return report;
    } while (!token_.empty());
    if (!has_listed_any_) add_note(report, "there is no object below " + client_.name_of(prefix_) + " yet");
    for (size_t count = 0; !queue_.empty() && count < samples_max && report.problems.size() < problems_max;
         ++count)
      if (const auto done = sample(take_next(), batch);
          !add_problem(report, done) && done.error().code != ec::invalid_config)
        break;
    if (!queue_.empty()) add_note(report, joined("unread objects that were not tested: ", queue_.size()));
    doubts_.flush(batch);
    add_new_doubts(report, name_, batch.positions);
    for (size_t i = 0; i < std::min(batch.warnings.size(), problems_max); ++i)
      add_note(report, batch.warnings[i]);
    for (const auto& topic : batch.topics)
      if (std::ranges::count(report.topics, topic.name) == 0) report.topics.push_back(topic.name);
    return report;
  }

  result<void> open(const source_task& task, const positions& committed) override {
    task_ = task;
    load(committed);
    return {};
  }

  // An object that was begun counts as a whole.
  result<source_gauges> measure(const source_task& task, const positions& committed) override {
    PESSOA_CHECK(open(task, committed));
    source_batch unused;
    do
      PESSOA_CHECK(list_page(unused));
    while (!token_.empty());
    return source_gauges{{"lag_bytes", queued_bytes_}};
  }

  void committed(const position_changes& stored) override {
    // An accepted object need not wait for the next listing.
    if (doubts_.note_stored(stored) && waiting_bytes_ > 0) list_at_ = {};
  }

  result<source_batch> read(size_t bytes, std::chrono::milliseconds /*wait*/) override {
    source_batch batch;
    batch.warnings = client_.take_warnings();
    const bool was_idle = !reader_ && queue_.empty() && token_.empty();
    // The other objects do not wait for one that cannot be read.
    if (was_idle && obstacle_) return *obstacle_;
    if (!token_.empty() || (was_idle && std::chrono::steady_clock::now() >= list_at_)) {
      PESSOA_CHECK(list_page(batch));
    } else if (const auto done = was_idle ? result<void>{} : read_object(batch, bytes); !done) {
      const bool may_pass = done.error().code != ec::invalid_config;
      if (may_pass) queue_.clear();
      if (obstacle_)
        batch.warnings.push_back(++further_obstacles_ > named_objects_max
                                     ? "further objects cannot be read"
                                     : (may_pass ? *obstacle_ : done.error()).message);
      if (may_pass || !obstacle_) obstacle_ = done.error();
      reader_.reset();
    }
    batch.caught_up = !reader_ && queue_.empty() && token_.empty() && !obstacle_ && !missed_an_object_;
    batch.gauges["lag_bytes"] = queued_bytes_ + waiting_bytes_ + (reader_ ? reader_->unfetched_bytes() : 0);
    doubts_.flush(batch);
    return batch;
  }

private:
  void load(positions committed) {
    doubts_.load(committed);
    plan_->stored = std::move(committed);
  }

  result<void> list_page(source_batch& batch) {
    if (token_.empty()) waiting_bytes_ = 0;
    missed_an_object_ = false;
    PESSOA_TRY(auto page, client_.list_page(prefix_, token_));
    has_listed_any_ = has_listed_any_ || !page.empty();
    for (auto& object : page) {
      const auto directory = std::string_view{object.key}.substr(0, object.key.rfind('/') + 1);
      const bool is_ours = partition_of_key(as_bytes(directory), task_.count).value() == task_.number;
      if (object.key.ends_with(joined('/', topic_description_name))) plan_->saw_description(object.key);
      if (!is_ours || !plan_->has_unread(object, batch)) continue;
      queued_bytes_ += object.size;
      queue_.push_back(std::move(object));
    }
    if (!token_.empty()) return {};
    plan_->listing_ended(batch);
    list_at_ = std::chrono::steady_clock::now() + interval_;
    return {};
  }

  s3_object take_next() {
    auto object = std::move(queue_.front());
    queue_.pop_front();
    queued_bytes_ -= object.size;
    return object;
  }

  // Reads the beginning of an object, and goes on as if it had read all.
  result<void> sample(const s3_object& object, source_batch& batch) {
    PESSOA_TRY(const auto from, plan_->begin(object, batch));
    if (!from) return {};
    object_reader reader{client_, object, *from, plan_->line_bytes_max(), sample_bytes};
    const line_splitter::emit ignore = [](const source_record&) {};
    result<object_reader::progress> got = object_reader::progress::more;
    for (size_t pieces = 0; got && *got == object_reader::progress::more && pieces < pieces_per_read_max;
         ++pieces) {
      if (reader.has_used_a_range() && reader.unfetched_bytes() > 0) break;
      got = reader.read(ignore);
    }
    plan_->advance(reader, true, batch);
    return got ? result<void>{} : got.error();
  }

  // The position always fits the records of the batch, also after an error.
  result<void> read_object(source_batch& batch, size_t bytes) {
    if (!reader_) {
      auto object = take_next();
      PESSOA_TRY(const auto from, plan_->begin(object, batch));
      if (!from) waiting_bytes_ += object.size;
      if (!from) return {};
      reader_.emplace(client_, std::move(object), *from, plan_->line_bytes_max());
    }
    auto& reader = *reader_;
    batch.origin = client_.name_of(reader.object().key) + ", byte";
    const line_splitter::emit add = [&](source_record line) {
      if (!plan_->takes(line)) return;
      plan_->convert(line);
      batch.add(std::move(line));
    };
    using enum object_reader::progress;
    result<object_reader::progress> got = more;
    for (size_t pieces = 0; got && *got == more && batch.bytes < bytes && pieces < pieces_per_read_max;
         ++pieces)
      got = reader.read(add);
    const bool is_finished = got && *got == finished;
    if (got && plan_->must_restart(reader.object(), is_finished, batch)) {
      queued_bytes_ += reader.object().size;
      queue_.push_front(reader.object());
      reader_.reset();
      return {};
    }
    if (is_finished || !batch.records.empty()) plan_->advance(reader, is_finished, batch);
    if (!got) return got.error();
    if (*got == gone) {
      plan_->vanished(reader.object(), batch);
      missed_an_object_ = true;
      list_at_ = {};
    }
    if (*got != more) reader_.reset();
    return {};
  }

  static constexpr size_t pieces_per_read_max = 256, samples_max = 1000, problems_max = 50;
  static constexpr int64_t sample_bytes = 256 << 10; // more than a block of zstd

  std::string name_;
  s3_bucket client_;
  doubt_book doubts_;
  std::string prefix_;
  std::string topic_; // empty in a restore
  std::string restore_pattern_;
  int32_t tasks_;
  std::chrono::milliseconds interval_;
  std::unique_ptr<reading_plan> plan_;
  source_task task_;
  std::string token_; // of the listing under way
  std::chrono::steady_clock::time_point list_at_;
  std::deque<s3_object> queue_;
  int64_t queued_bytes_ = 0, waiting_bytes_ = 0; // the latter: of objects that the plan has left
  std::optional<object_reader> reader_;
  bool missed_an_object_ = false, has_listed_any_ = false;
  std::optional<error> obstacle_;
  size_t further_obstacles_ = 0;
};

} // namespace

std::unique_ptr<source> make_s3_source(settings& given) { return std::make_unique<s3_source>(given); }

} // namespace pessoa::connect
