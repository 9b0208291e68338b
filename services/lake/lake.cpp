#include "services/lake/lake.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/endian.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/text.hpp"
#include "services/lake/bucket_store.hpp"

#include <algorithm>
#include <filesystem>

namespace pessoa::lake {

namespace {

constexpr std::string_view s3_scheme = "s3://", file_scheme = "file://";
// A client needs a bucket, and signing for a catalog needs only its credentials.
constexpr const char* no_bucket = "none";

std::string bucket_in(std::string_view location) {
  location.remove_prefix(s3_scheme.size());
  return std::string{location.substr(0, location.find('/'))};
}

// Iceberg's paths are not escaped, and some readers parse them as URLs.
std::string read_root(connect::settings& given) {
  if (!given.has("to") && given.has("catalog")) return {};
  auto root = given.text("to");
  if (!root.starts_with(s3_scheme)) {
    std::error_code unknown;
    root = std::filesystem::weakly_canonical(given.path("to"), unknown).string();
    if (unknown) root = std::filesystem::path{given.path("to")}.lexically_normal();
    if (root == "/") given.refuse("to", "cannot be the root directory");
  } else if (const auto bucket = bucket_in(root); bucket.empty() || percent_encode(bucket) != bucket
                                                  || root.find("//", s3_scheme.size()) != root.npos) {
    given.refuse("to", "must be a folder, or s3://BUCKET/PREFIX");
  }
  if (root.find_first_of("#?%") != std::string::npos || !is_printable_line(root))
    given.refuse(
        "to",
        "cannot have '#', '?', '%' or a control character in its absolute path, which readers would misread");
  return normal_location(root);
}

surroundings real_surroundings() {
  return {[] { return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1}; },
          [] {
            return load_le<uint64_t>(
                reinterpret_cast<const uint8_t*>(secure_random(sizeof(uint64_t)).data()));
          }};
}

} // namespace

std::string table_name_of(std::string_view topic) {
  auto name = lower_case(topic);
  std::ranges::replace_if(
      name, [](char c) { return c == '.' || c == '-'; }, '_');
  return name;
}

lake::lake(connect::settings& given) : root_(read_root(given)), space_(given.text("namespace", "lake")) {
  if (std::ranges::count(split_at(space_, '.'), "") > 0 || percent_encode(space_) != space_)
    given.refuse("namespace", "must have only letters, digits, '_' and '-', with dots between its levels");
  const bool uses_catalog = given.has("catalog");
  if (root_.starts_with(s3_scheme) || uses_catalog) {
    const auto bucket = root_.starts_with(s3_scheme) ? bucket_in(root_) : no_bucket;
    clients_[bucket] = std::make_shared<connect::s3_bucket>(given, bucket, metadata_bytes_max);
    encryption_ = connect::read_encryption(given);
    s3_settings_ = given;
    for (const auto& [setting, property] :
         {std::pair{"url", "s3.endpoint"}, {"region", "s3.region"}, {"region", "client.region"}})
      if (given.has(setting)) reader_properties_[property] = given.text(setting);
    if (given.has("url") && given.text("addressing", "path") == "path")
      reader_properties_["s3.path-style-access"] = "true";
  }
  if (uses_catalog)
    session_ = make_rest_session(
        given, [signer = clients_.begin()->second](http_request& request, const std::string& service) {
          return signer->sign(request, service);
        });
}

std::shared_ptr<connect::s3_bucket> lake::client_of(const std::string& bucket) {
  auto& client = clients_[bucket];
  if (!client) client = std::make_shared<connect::s3_bucket>(*s3_settings_, bucket, metadata_bytes_max);
  return client;
}

result<std::shared_ptr<file_store>> lake::store_at(const std::string& location) {
  const auto normal = normal_location(location);
  if (normal.starts_with(file_scheme)) return make_folder_store(normal.substr(file_scheme.size()));
  if (normal.starts_with(s3_scheme))
    return make_bucket_store(client_of(bucket_in(normal)), normal, encryption_, !has_catalog());
  return connect::blocked("the catalog keeps the table in " + location
                              + ", and the sink can write only folders and S3",
                          "give its place in the setting to");
}

result<std::unique_ptr<catalog>> lake::catalog_of(const std::string& name) {
  if (session_) return make_rest_catalog(session_, space_, name, location_of(name));
  PESSOA_TRY(auto store, store_at(location_of(name)));
  return make_file_catalog(std::move(store), real_surroundings());
}

// Without a catalog, a table is where it was found, whatever its metadata says.
result<std::unique_ptr<table>> lake::table_of(const std::string& name) {
  PESSOA_TRY(auto in, catalog_of(name));
  const auto make_store = [this, name](const std::string& stated) {
    return store_at(session_ ? stated : location_of(name));
  };
  return std::make_unique<table>(std::move(in), make_store, real_surroundings());
}

connect::notes lake::take_warnings() {
  return root_.starts_with(s3_scheme) ? client_of(bucket_in(root_))->take_warnings() : connect::notes{};
}

} // namespace pessoa::lake
