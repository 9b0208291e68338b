# Decodes and encodes records, by the cluster's schemas or by another registry's.
pessoa_library(pessoa_schemas PRECOMPILED pessoa_cli_headers
  SOURCES
    column_report.cpp
    record_decoding.cpp
    record_schemas.cpp
    remote_registry.cpp
    schema_options.cpp
    text_encoder.cpp
    topic_columns.cpp
  LINK pessoa_program pessoa_formats pessoa_http pessoa_registry)
