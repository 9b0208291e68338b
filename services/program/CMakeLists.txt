find_package(CLI11 REQUIRED)

# The words that people type, and tables. Nothing here connects.
pessoa_library(pessoa_program_words
  SOURCES
    local_time.cpp
    suggestions.cpp
    table.cpp
    values.cpp
  LINK pessoa_types_forms pessoa_json fmt::fmt)

pessoa_precompiled(pessoa_cli_headers PRIVATE_LINK pessoa_json fmt::fmt
  HEADERS ${PESSOA_COMMON_HEADERS} <nlohmann/json.hpp> <fmt/format.h>)
# The console, the options and the connection: what every program of ours has.
pessoa_library(pessoa_program PRECOMPILED pessoa_cli_headers
  SOURCES
    connection.cpp
    console.cpp
    files.cpp
    interrupt.cpp
    needed_rights.cpp
    options.cpp
    replay_placement.cpp
    profile.cpp
    program.cpp
    secret_flags.cpp
    state_topics.cpp
    status.cpp
    repeated_rows.cpp
    served_tls.cpp
  LINK pessoa_program_words pessoa_client
  PRIVATE_LINK CLI11::CLI11)
target_compile_definitions(pessoa_program PUBLIC PESSOA_VERSION="${PROJECT_VERSION}")

# The metrics page of the workers of streams and connectors.
pessoa_library(pessoa_program_metrics PRECOMPILED pessoa_cli_headers SOURCES metrics_page.cpp LINK pessoa_program pessoa_node_http)
