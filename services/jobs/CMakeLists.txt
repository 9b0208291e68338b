pessoa_library(pessoa_cron SOURCES cron.cpp LINK pessoa_types_zones)
pessoa_library(pessoa_jobs PRECOMPILED pessoa_cli_headers
  SOURCES job_request.cpp url_runner.cpp
  LINK pessoa_schemas pessoa_http pessoa_client_worker)
