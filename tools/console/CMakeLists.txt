# `pessoa console` and `pessoa registry`, a program of its own beside the command.
find_package(Boost 1.81 REQUIRED CONFIG)
find_file(PESSOA_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js REQUIRED)

include(embed.cmake)
file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/pages/*)
pessoa_embed_files(embedded pessoa::console ${pages} ${CMAKE_CURRENT_SOURCE_DIR}/openapi.json ${PESSOA_CHART_JS})
pessoa_library(pessoa_console_pages SOURCES ${embedded})

pessoa_library(pessoa_console_http
  SOURCES
    http/connection.cpp
    http/cross_origin.cpp
    http/guards.cpp
    http/message.cpp
    http/path_pattern.cpp
    http/preconditions.cpp
    http/probes.cpp
    http/request_parser.cpp
    http/workers.cpp
  LINK pessoa_node_http pessoa_formats pessoa_client
  PRIVATE_LINK Boost::headers)

pessoa_library(pessoa_console_api PRECOMPILED pessoa_cli_headers
  SOURCES
    api/access_routes.cpp
    api/application_routes.cpp
    api/arguments.cpp
    api/bounded_query.cpp
    api/cluster_routes.cpp
    api/decoded_record.cpp
    api/dev_commands.cpp
    api/dev_routes.cpp
    api/group_routes.cpp
    api/key_routes.cpp
    api/json_escapes.cpp
    api/mirror_route.cpp
    api/produce_route.cpp
    api/query_route.cpp
    api/queue_routes.cpp
    api/read_route.cpp
    api/record_filter.cpp
    api/record_output.cpp
    api/record_scan.cpp
    api/record_stream.cpp
    api/request_receipt.cpp
    api/router.cpp
    api/sample_load.cpp
    api/session_routes.cpp
    api/sessions.cpp
    api/subject_routes.cpp
    api/subscriptions.cpp
    api/topic_cursor.cpp
    api/topic_feed.cpp
    api/topic_routes.cpp
    api/usage_routes.cpp
    api/status_routes.cpp
  LINK pessoa_console_http pessoa_console_pages pessoa_query pessoa_load pessoa_schemas pessoa_reports_streams pessoa_status pessoa_connect_status pessoa_registry)

pessoa_library(pessoa_console_registry PRECOMPILED pessoa_cli_headers
  SOURCES
    registry/answers.cpp
    registry/arguments.cpp
    registry/readiness.cpp
    registry/router.cpp
    registry/schema_routes.cpp
    registry/setting_routes.cpp
    registry/subject_routes.cpp
  LINK pessoa_console_api)

add_executable(pessoa-console main.cpp)
target_link_libraries(pessoa-console PRIVATE -Wl,--as-needed pessoa_console_registry)
set_target_properties(pessoa-console PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
