#include "services/query/stream_schemas.hpp"

#include "schema/base/joined.hpp"
#include "schema/id_headers.hpp"
#include "services/schemas/text_encoder.hpp"
#include "services/sql/values/data_error.hpp"
#include "services/streams/core/failure.hpp"

namespace pessoa::query {

std::function<bool(const client::received&)> stream_schemas::gate() {
  if (!decoding.parts().any()) return {};
  return [this](const client::received& record) {
    if (preview_signals == nullptr) return decoding.is_ready(record);
    if (decoding.await(record, [this] { return !preview_signals->raised(); })) return true;
    throw streams::task_failure{{ec::shutting_down, "stopped by a signal"}};
  };
}

std::string stream_schemas::encoded_key(std::string text) const {
  if (!encoders.keys) return text;
  std::string bytes;
  if (const auto done = schemas::encode_key(*encoders.keys, text, bytes); !done)
    throw sql::data_error{"the key of its result cannot be encoded: " + done.error().message};
  return bytes;
}

std::string stream_schemas::encoded_value(std::string json) const {
  if (!encoders.values) return json;
  std::string bytes;
  if (const auto done = encoders.values->encode(json, bytes); !done)
    throw sql::data_error{"its result cannot be encoded: " + done.error().message};
  return bytes;
}

std::string describe_conversions(const schemas::schema_flags& flags, const types::time_zone& zone) {
  return joined("decode", flags.decode.keys ? " keys" : "", flags.decode.values ? " values" : "", ", encode ",
                flags.encode.keys.value_or("-"), '/', flags.encode.values.value_or("-"), '/',
                flags.encode.message, ", zone ", zone.name().empty() ? "UTC" : zone.name());
}

std::vector<std::string> stale_id_headers(bool rewrites_key, bool rewrites_value) {
  std::vector<std::string> out;
  for (const bool is_key : {true, false})
    if (is_key ? rewrites_key : rewrites_value) out.emplace_back(id_header_name(is_key));
  return out;
}

} // namespace pessoa::query
