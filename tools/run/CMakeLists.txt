pessoa_library(pessoa_run PRECOMPILED pessoa_cli_headers
  SOURCES
    command.cpp
    metrics_board.cpp
    pipeline_file.cpp
    query_part.cpp
    supervisor.cpp
    worker_part.cpp
  LINK pessoa_connectors pessoa_cli_sql pessoa_cli_apply_file pessoa_jobs pessoa_toml)
