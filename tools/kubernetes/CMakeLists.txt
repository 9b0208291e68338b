# `pessoa kubernetes`, which the Helm chart's pods run.
pessoa_library(pessoa_kubernetes PRECOMPILED pessoa_cli_headers
  SOURCES
    adoption.cpp
    api_server.cpp
    kubernetes.cpp
    prepare.cpp
    release.cpp
    roll.cpp
    rules.cpp
  LINK pessoa_program
  PRIVATE_LINK pessoa_http)
