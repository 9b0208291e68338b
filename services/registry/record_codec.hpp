// Keys and values in Confluent's framing, as JSON and back.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/framing.hpp"

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <chrono>
#include <functional>
#include <set>

namespace pessoa::registry {

struct identified_schema {
  int32_t id = 0;
  schema_ptr schema;
  std::optional<std::string> writers_rule = {}; // the name of one that another registry's serializers apply
};

struct found_schema {
  schema_ptr schema;
  // Whether the record at this partition and offset means this schema; empty if all do. Error: wrong_cluster.
  std::function<client::result<void>(int32_t, int64_t)> check_record = {};
};

// A cluster's store, or somebody else's registry. Any thread may call. Errors: not_found;
// invalid_record (we cannot parse the schema); any other means that the source could not be read.
class schema_source {
public:
  schema_source() = default;
  schema_source(const schema_source&) = delete;
  schema_source& operator=(const schema_source&) = delete;
  virtual ~schema_source() = default;

  virtual client::result<found_schema> find(const schema_name& name) = 0;
  virtual client::result<identified_schema> latest(const std::string& subject) = 0;
  // The subject's versions that can be parsed, also the softly deleted ones. A source for decoding only has none.
  virtual client::result<std::vector<schema_ptr>> versions(const std::string& /*subject*/) {
    return std::vector<schema_ptr>{};
  }
  // Before records with this id are written, so that readers can tell whose it is. Error also: wrong_cluster.
  virtual client::result<void> announce_writer(const std::string& /*topic*/, int32_t /*id*/,
                                               const parsed_schema& /*schema*/) {
    return {};
  }
};

class store;
std::shared_ptr<schema_source> make_store_source(client::cluster cluster,
                                                 remedy_wording wording = remedy_wording::command);
std::shared_ptr<schema_source> make_store_source(std::shared_ptr<store> from,
                                                 remedy_wording wording = remedy_wording::command);

// Another registry, for records of the cluster that has the store `own`.
std::shared_ptr<schema_source> make_checked_source(std::shared_ptr<schema_source> other,
                                                   std::shared_ptr<store> own,
                                                   remedy_wording wording = remedy_wording::command);
std::shared_ptr<schema_source> make_checked_source(std::shared_ptr<schema_source> other, client::cluster own,
                                                   remedy_wording wording = remedy_wording::command);

// The record is at fault, so a tool's policy for bad records applies. No other error may lead to skipping a record.
inline bool is_bad_record(const client::error& e) { return e.code == ec::invalid_record; }
// The source may answer later. Errors that are neither, such as a denial, stop a tool.
bool is_outage(const client::error& e);

// For one thread at a time.
class record_decoder {
public:
  explicit record_decoder(std::shared_ptr<schema_source> source) : source_(std::move(source)) {}

  // Replaces `json` and returns true if the bytes are framed. Errors: invalid_record (an unknown id, or data that does not
  // fit its schema), wrong_cluster (the id is of another store), and those of a source that cannot be read.
  client::result<bool> decode(const record_part& part, std::string& json);

private:
  struct entry {
    found_schema found;
    std::chrono::steady_clock::time_point until;
  };
  client::result<const found_schema*> find();
  client::result<bool> decode_framed(const record_part& part, std::string& json);

  std::shared_ptr<schema_source> source_;
  schema_name name_; // of the part at hand
  std::map<schema_name, entry> known_;
};

// Writes by the version that was the subject's newest when it was made. Any thread may call.
class record_encoder {
public:
  // `message`: see parsed_schema::encode(). Errors: invalid_argument (the message), invalid_record (the schema has a rule
  // for writers, or a constraint that we cannot check), and those of the source.
  static client::result<record_encoder> make(schema_source& source, const std::string& subject,
                                             std::string message = {}, bool has_literal_times = false,
                                             remedy_wording wording = remedy_wording::command);

  [[nodiscard]] std::vector<std::string> member_names() const { return by_.schema->member_names(message_); }

  // Replaces `bytes`. Error: invalid_record, with the subject and the path; its faults replace `faults`.
  client::result<void> encode(std::string_view json, std::string& bytes,
                              located_faults* faults = nullptr) const;
  [[nodiscard]] int32_t id() const { return by_.id; }
  [[nodiscard]] const parsed_schema& schema() const { return *by_.schema; }

private:
  record_encoder(std::string subject, std::string message, identified_schema by, record_checks checks)
      : subject_(std::move(subject)), message_(std::move(message)), by_(std::move(by)), checks_(checks) {}

  std::string subject_, message_;
  identified_schema by_;
  record_checks checks_;
};

} // namespace pessoa::registry
