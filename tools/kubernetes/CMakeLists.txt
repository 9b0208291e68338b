# `pessoa kubernetes`, which the Helm chart's pods run.
pessoa_library(pessoa_kubernetes PRECOMPILED pessoa_cli_headers
  SOURCES
    access_rules.cpp
    adoption.cpp
    api_server.cpp
    deployments.cpp
    kubernetes.cpp
    leftovers.cpp
    objects.cpp
    prepare.cpp
    release.cpp
    roll.cpp
    rules.cpp
    security.cpp
  LINK pessoa_program
  PRIVATE_LINK pessoa_http pessoa_node_settings)
