# The report of `pessoa status`, which the console shows too.
pessoa_library(pessoa_status PRECOMPILED pessoa_cli_headers
  SOURCES
    cluster_findings.cpp
    connection_race.cpp
    examination.cpp
    group_findings.cpp
    next_command.cpp
    security_findings.cpp
    status_formats.cpp
    status_report.cpp
    status_screen.cpp
    worker_findings.cpp
  LINK pessoa_program
  PRIVATE_LINK pessoa_reports pessoa_connect_status)
