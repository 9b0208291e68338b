# The mirror's client of its source.
pessoa_library(pessoa_cli_mirror_source
  SOURCES
    source/broker_connection.cpp
    source/java_properties.cpp
    source/source_brokers.cpp
    source/source_cluster.cpp
    source/source_errors.cpp
    source/source_groups.cpp
    source/source_logs.cpp
    source/source_settings.cpp
    source/source_socket.cpp
    source/source_tls.cpp
  LINK pessoa_program
  PRIVATE_LINK pessoa_kafka_codec pessoa_wire PkgConfig::openssl)

# `pessoa mirror`.
pessoa_library(pessoa_mirror PRECOMPILED pessoa_cli_headers
  SOURCES
    broker_copier.cpp
    copied_batches.cpp
    copy_progress.cpp
    group_copier.cpp
    group_objections.cpp
    group_offsets.cpp
    hidden_names.cpp
    last_pass.cpp
    log_comparison.cpp
    mirror.cpp
    mirror_context.cpp
    partition_check.cpp
    promote.cpp
    record_copier.cpp
    reporter.cpp
    run.cpp
    status_text.cpp
    tail_comparison.cpp
    topic_copier.cpp
    topic_rules.cpp
    foreign_schemas.cpp
    log_anchor.cpp
    offset_gate.cpp
  LINK pessoa_backup pessoa_client_worker pessoa_cli_mirror_source)
