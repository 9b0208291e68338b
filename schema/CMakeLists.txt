# The words. Two libraries: words (standard C++ in its headers) and wire (Cap'n Proto and KJ).
pessoa_library(pessoa_schema
  SOURCES
    access/access_records.cpp
    access/cluster_secret.cpp
    access/match_checks.cpp
    access/scram.cpp
    access/subject_name.cpp
    base/assert.cpp
    base/crypto.cpp
    base/printable.cpp
    base/prometheus_text.cpp
    base/signature.cpp
    base/text.cpp
    base/units.cpp
    bucket_address_posix.cpp
    cut_offsets.cpp
    batch/batch_filter.cpp
    batch/compression.cpp
    batch/compression_gzip.cpp
    batch/compression_lz4.cpp
    batch/marker.cpp
    batch/compression_snappy.cpp
    batch/compression_zstd.cpp
    records/consumer_assignment.cpp
    base/crc32c.cpp
    due_time.cpp
    error.cpp
    exposure.cpp
    feature_level.cpp
    files/private_directory_posix.cpp
    records/group_records.cpp
    host_port.cpp
    ids.cpp
    internal_topics.cpp
    default_retention.cpp
    index_settings.cpp
    kafka_topic_config.cpp
    mirror_report.cpp
    base/murmur2.cpp
    records/producer_table.cpp
    records/queue_defaults.cpp
    records/queue_progress.cpp
    records/stored_columns.cpp
    records/transaction_records.cpp
    records/transaction_table.cpp
    batch/record_batch_builder.cpp
    batch/record_batch_header.cpp
    batch/record_batch_reader.cpp
    batch/record_batch_validate.cpp
    batch/record_page.cpp
    batch/stored_batches.cpp
    batch/timestamps_checksum.cpp
    seams/process_posix.cpp
    seams/seams_posix.cpp
    schema_guard.cpp
    setting_units.cpp
    partitioners.cpp
    table_growth.cpp
    topic_config.cpp
    topic_ownership.cpp
    topic_text.cpp
    reason_names.cpp
    remedies.cpp
  LINK Threads::Threads
  PRIVATE_LINK PkgConfig::zlib PkgConfig::snappy PkgConfig::zstd PkgConfig::lz4 PkgConfig::isal PkgConfig::openssl PkgConfig::simdjson
    CapnProto::kj)
set_source_files_properties(batch/compression_gzip.cpp PROPERTIES COMPILE_DEFINITIONS ZLIB_CONST)

if(PROJECT_IS_TOP_LEVEL) # the client alone needs none of these
  # It loads libcurl when that is first needed, and so takes only its headers.
  pessoa_library(pessoa_http
    SOURCES http/http_transport_posix.cpp
    LINK pessoa_schema
    PRIVATE_LINK ${CMAKE_DL_LIBS})
  target_include_directories(pessoa_http SYSTEM PRIVATE ${libcurl_INCLUDE_DIRS})
  find_package(nlohmann_json REQUIRED)
  pessoa_library(pessoa_json SOURCES base/json_io.cpp LINK nlohmann_json::nlohmann_json)
  pessoa_library(pessoa_toml SOURCES files/toml_file.cpp LINK pessoa_wire)
  pessoa_library(pessoa_s3
    SOURCES
      http/aws_login.cpp
      http/aws_profiles_posix.cpp
      http/command_output_posix.cpp
      http/credential_issuers.cpp
      http/credentials_source.cpp
      http/request_retries_posix.cpp
      http/s3_client.cpp
      http/s3_messages.cpp
      http/s3_signature.cpp
    LINK pessoa_http
    PRIVATE_LINK PkgConfig::pugixml pessoa_json pessoa_wire)
endif()

set(CAPNPC_IMPORT_DIRS ${PROJECT_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${PROJECT_BINARY_DIR}/generated)
set(CAPNPC_SRC_PREFIX ${PROJECT_SOURCE_DIR})
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR}/schema/wire)
capnp_generate_cpp(wire_sources wire_headers wire/client.capnp wire/metadata.capnp wire/peer.capnp)
pessoa_library(pessoa_wire
  SOURCES
    ${wire_sources}
    files/small_file_posix.cpp
    files/text_decoding.cpp
    seams/io_loop_posix.cpp
    seams/io_loop_socket_posix.cpp
    seams/tcp_stream_posix.cpp
    seams/transport_security.cpp
    tls/certificate_warnings.cpp
    tls/certificates.cpp
    tls/tls_endpoint_posix.cpp
    tls/tls_stream.cpp
    tls/trust_anchors.cpp
    wire/access_codec.cpp
    wire/archive_codec.cpp
    wire/backup_codec.cpp
    wire/compaction_codec.cpp
    wire/convert.cpp
    wire/metadata_codec.cpp
    wire/metadata_snapshot.cpp
    wire/partition_delta_codec.cpp
    wire/peer_codec.cpp
    wire/peer_load_codec.cpp
    wire/peer_queue_codec.cpp
    wire/peer_signal_codec.cpp
    wire/peer_transaction_codec.cpp
    seams/transport_failure.cpp
    wire/peer_upload_codec.cpp
    wire/peer_controller_codec.cpp
  LINK pessoa_schema CapnProto::capnp-rpc CapnProto::capnp CapnProto::kj-async CapnProto::kj
  PRIVATE_LINK PkgConfig::openssl)
target_include_directories(pessoa_wire PUBLIC $<BUILD_INTERFACE:${CAPNPC_OUTPUT_DIR}>)
# tests/protocol links a copy of it with a planted bug, and the linker takes whole objects.
set_source_files_properties(default_retention.cpp PROPERTIES UNITY_GROUP planted)
