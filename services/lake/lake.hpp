// The place of a sink's tables: a folder or a prefix in S3, with or without a catalog.
#pragma once

#include "services/connect/connectors/s3/s3_bucket.hpp"
#include "services/lake/rest_catalog.hpp"
#include "services/lake/table.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::lake {

// "shop_orders" for the topic shop.Orders: a name that no reader has to quote or fold.
[[nodiscard]] std::string table_name_of(std::string_view topic);

// For one thread.
class lake {
public:
  // Reads the settings to, namespace, those of the catalog and those of S3.
  explicit lake(connect::settings& given);
  lake(const lake&) = delete;
  lake& operator=(const lake&) = delete;

  // Not opened yet. It must not outlive this object.
  result<std::unique_ptr<table>> table_of(const std::string& name);
  result<std::unique_ptr<catalog>> catalog_of(const std::string& name);

  [[nodiscard]] bool has_catalog() const { return session_ != nullptr; }
  [[nodiscard]] const std::string& space() const { return space_; }
  // Empty if the catalog chooses it.
  [[nodiscard]] std::string location_of(const std::string& name) const {
    return root_.empty() ? "" : root_ + '/' + name;
  }
  // A reader's settings for S3, apart from its credentials.
  [[nodiscard]] const std::map<std::string, std::string>& reader_properties() const {
    return reader_properties_;
  }
  // Of AWS's variables that are ignored.
  connect::notes take_warnings();

private:
  result<std::shared_ptr<file_store>> store_at(const std::string& location);
  std::shared_ptr<connect::s3_bucket> client_of(const std::string& bucket);

  std::string root_, space_;
  std::optional<connect::settings> s3_settings_;
  s3_headers encryption_;
  std::map<std::string, std::shared_ptr<connect::s3_bucket>> clients_; // by bucket
  std::map<std::string, std::string> reader_properties_;
  std::shared_ptr<rest_session> session_;
};

} // namespace pessoa::lake
