#include "persistence/bucket/directory_store.hpp"
#include "persistence/bucket/open_store.hpp"
#include "persistence/bucket/s3_store.hpp"
#include "schema/topic_config.hpp"

#include <fstream>

namespace pessoa::persistence {

result<std::unique_ptr<object_store>> open_object_store(std::string_view address,
                                                        std::string credentials_file) {
  PESSOA_TRY(auto parsed, parse_bucket_address(address));
  if (!parsed.directory.empty())
    return make_threaded_store(make_directory_store(std::move(parsed.directory)));
  if (!parsed.ca_file.empty() && std::ifstream{parsed.ca_file}.peek() == EOF)
    return error{ec::invalid_argument,
                 "the bucket's ca " + pessoa::quoted(parsed.ca_file, 300)
                     + " is missing, empty or unreadable: name a file with certificates in PEM"};
  PESSOA_TRY(auto store, make_s3_store(std::move(parsed), std::move(credentials_file)));
  return make_threaded_store(std::move(store));
}

} // namespace pessoa::persistence
