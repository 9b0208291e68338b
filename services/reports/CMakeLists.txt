# What the commands and the HTTP API both report.
pessoa_library(pessoa_reports PRECOMPILED pessoa_cli_headers
  SOURCES
    bucket_json.cpp
    earlier_rows.cpp
    event_order.cpp
    dead_job_json.cpp
    group_list.cpp
    group_progress.cpp
    mirror_status.cpp
    open_transactions.cpp
    partition_choice.cpp
    place_offsets.cpp
    queue_limit.cpp
    queue_report.cpp
    record_counts.cpp
    seek_plan.cpp
    state_json.cpp
    application_conditions.cpp
  LINK pessoa_program pessoa_formats pessoa_streams_status)
# A library of its own, so that the command does not link streams.
pessoa_library(pessoa_reports_streams PRECOMPILED pessoa_cli_headers
  SOURCES application_json.cpp
  LINK pessoa_reports pessoa_streams)
