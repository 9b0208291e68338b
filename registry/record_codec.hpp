// Keys and values in Confluent's framing, which is a zero byte, a schema id of four bytes and the data, as JSON and back.
#pragma once

#include "registry/formats/parsed_schema.hpp"

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <chrono>
#include <unordered_map>

namespace pessoa::registry {

struct identified_schema {
  int32_t id = 0;
  schema_ptr schema;
  std::optional<std::string> writers_rule = {}; // the name of one that another registry's serializers apply
};

// A cluster's store, or somebody else's registry. Any thread may call. Errors of both functions: not_found;
// invalid_record (we cannot parse the schema); any other means that the source could not be read.
class schema_source {
public:
  schema_source() = default;
  schema_source(const schema_source&) = delete;
  schema_source& operator=(const schema_source&) = delete;
  virtual ~schema_source() = default;

  virtual client::result<schema_ptr> find(int32_t id) = 0;
  virtual client::result<identified_schema> latest(const std::string& subject) = 0;
};

class store;
std::shared_ptr<schema_source> make_store_source(client::cluster cluster);
std::shared_ptr<schema_source> make_store_source(std::shared_ptr<store> from);

// None unless the bytes are framed. No schema has the id 0, with which small big-endian numbers begin.
std::optional<int32_t> framed_id(std::string_view bytes);

// Confluent's serializers can put the id into a header, and leave the data unframed. None unless the key or the value is such
// data; JSON needs no schema.
std::optional<std::string_view> unread_id_header(const client::received& record, bool of_key);

// The record is at fault, so a tool's policy for bad records applies. No other error may lead to skipping a record.
inline bool is_bad_record(const client::error& e) { return e.code == ec::invalid_record; }
// The source may answer later. Errors that are neither, such as a denial, stop a tool.
bool is_outage(const client::error& e);

// For one thread at a time.
class record_decoder {
public:
  explicit record_decoder(std::shared_ptr<schema_source> source) : source_(std::move(source)) {}

  // Replaces `json` and returns true if the bytes are framed. Errors: invalid_record (an unknown id, or data that does not
  // fit its schema), and those of a source that cannot be read.
  client::result<bool> decode(std::string_view bytes, std::string& json);

private:
  struct entry {
    schema_ptr schema;
    std::chrono::steady_clock::time_point until;
  };
  client::result<const parsed_schema*> find(int32_t id);

  std::shared_ptr<schema_source> source_;
  std::unordered_map<int32_t, entry> known_;
};

// Writes by the version that was the subject's newest when it was made. Any thread may call.
class record_encoder {
public:
  // `message`: see parsed_schema::encode(). Errors: invalid_argument (the message), invalid_record (the schema has a rule
  // for writers), and those of the source.
  static client::result<record_encoder> make(schema_source& source, const std::string& subject,
                                             std::string message = {});

  // Replaces `bytes`. Error: invalid_record, with the subject and the path.
  client::result<void> encode(std::string_view json, std::string& bytes) const;
  [[nodiscard]] int32_t id() const { return by_.id; }
  [[nodiscard]] const parsed_schema& schema() const { return *by_.schema; }

private:
  record_encoder(std::string subject, std::string message, identified_schema by)
      : subject_(std::move(subject)), message_(std::move(message)), by_(std::move(by)) {}

  std::string subject_, message_;
  identified_schema by_;
};

} // namespace pessoa::registry
