pessoa_test(schema
  SOURCES
    batch_filter_test.cpp
    batch_mutation_test.cpp
    batch_validate_test.cpp
    bomb_test.cpp
    compression_test.cpp
    crc32c_test.cpp
    error_test.cpp
    group_records_test.cpp
    host_port_test.cpp
    ids_test.cpp
    queue_progress_test.cpp
    murmur2_test.cpp
    printable_test.cpp
    process_test.cpp
    producer_table_test.cpp
    record_batch_test.cpp
    record_page_test.cpp
    seams_test.cpp
    snapshot_containers_test.cpp
    text_test.cpp
    topic_config_test.cpp
    units_test.cpp
    varint_test.cpp
  LINK pessoa_schema PkgConfig::lz4 PkgConfig::zlib PkgConfig::zstd)
target_compile_definitions(test_schema PRIVATE PESSOA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
pessoa_test(s3 SOURCES s3_signature_test.cpp LINK pessoa_s3)
pessoa_test(wire
  SOURCES
    io_loop_test.cpp
    metadata_codec_test.cpp
    metadata_snapshot_test.cpp
    peer_codec_test.cpp
  LINK pessoa_wire)
