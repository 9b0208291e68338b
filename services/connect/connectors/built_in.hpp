// The connectors of the program pessoa-connect. docs/reference/connectors.md has their settings.
#pragma once

#include "pessoa/connect.hpp"

namespace pessoa::connect {

std::unique_ptr<source> make_file_source(settings& given);
std::unique_ptr<source> make_postgres_source(settings& given);
std::unique_ptr<source> make_s3_source(settings& given);
std::unique_ptr<source> make_schedule_source(settings& given);

std::unique_ptr<sink> make_elasticsearch_sink(settings& given);
std::unique_ptr<sink> make_file_sink(settings& given);
std::unique_ptr<sink> make_http_sink(settings& given);
std::unique_ptr<sink> make_postgres_sink(settings& given);
std::unique_ptr<sink> make_s3_sink(settings& given);

} // namespace pessoa::connect
