// The program behind `pessoa run`, `pessoa connect` and `pessoa lake`.
#include "services/connect/command/verbs.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/envelope_conversion.hpp"
#include "services/connect/connectors/schema_conversion.hpp"
#include "services/lake/iceberg_sink.hpp"
#include "services/lake/lake_command.hpp"
#include "tools/run/command.hpp"

int main(int argc, char** argv) {
  using namespace pessoa::connect;
  const registry types{.sources = {{"file", make_file_source},
                                   {"postgres", make_postgres_source},
                                   {"s3", make_s3_source},
                                   {"schedule", make_schedule_source}},
                       .sinks = {{"elasticsearch", make_elasticsearch_sink},
                                 {"file", make_file_sink},
                                 {"http", make_http_sink},
                                 {"iceberg", pessoa::lake::make_iceberg_sink},
                                 {"postgres", make_postgres_sink},
                                 {"s3", make_s3_sink}}};
  const extension_reader read_extensions = [](settings& given, definition& into) {
    into.make_conversion = read_conversion(given, into.is_source());
    if (into.type != "source schedule" && !into.make_selection && given.has("time_zone"))
      given.refuse("time_zone", "needs select");
    into.uses_schemas = into.make_conversion != nullptr;
    add_envelopes(into);
  };
  if (std::string_view{argv[0]} == "pessoa run")
    return pessoa::run::run_command(argc, argv, {types, read_extensions});
  if (std::string_view{argv[0]} == "pessoa lake")
    return pessoa::lake::run_lake_command(argc, argv, types, read_extensions);
  return run_command(argc, argv, types, read_extensions);
}
