// The sink behind S3 and files: a chain of objects for each partition. docs/internals/formats/connect.md
//
// An object is named after its first offset, records the next one, and is created only if it is absent. Rival workers therefore
// choose the same name, and one of them wins.
#pragma once

#include "services/connect/connectors/lines.hpp"

namespace pessoa::connect {

// Names are relative to the sink's prefix or directory.
class chain_store {
public:
  virtual ~chain_store() = default;
  // Changes nothing. `name_bytes_max`: of the longest name that will be written. False: it cannot be listed.
  virtual bool check(size_t name_bytes_max, check_report& report) = 0;
  // Durable when it returns. False: it exists. Errors also: message_too_large.
  virtual result<bool> create(const std::string& name, std::string_view content, int64_t next_offset) = 0;
  virtual result<void> replace(const std::string& name, std::string_view content) = 0;
  // None: it does not exist.
  virtual result<std::optional<std::string>> read(const std::string& name) = 0;
  // Visits the names in a directory, which ends with a slash.
  virtual result<void> list(const std::string& directory,
                            const std::function<void(std::string_view)>& visit) = 0;
  // Before a writer lists a directory: makes durable or removes what its predecessor has left there.
  virtual result<void> recover(const std::string& /*directory*/) { return {}; }
  // None: it has no such attribute.
  virtual result<std::optional<int64_t>> next_offset(const std::string& name) = 0;
  // About its settings; each is given once.
  virtual notes take_warnings() { return {}; }
};

// Reads the settings format, compression, object_size and object_age.
std::unique_ptr<sink> make_chain_sink(settings& given, std::unique_ptr<chain_store> store);

// The first offset, if this is the file name of a chain's object.
std::optional<int64_t> chain_offset(std::string_view file_name);
std::optional<int64_t> parse_offset(std::string_view digits);
inline constexpr std::string_view topic_description_name = "topic.json";

} // namespace pessoa::connect
