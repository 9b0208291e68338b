pessoa_test(kafka_codec
  SOURCES
    advertised_test.cpp
    codec_group_bytes_test.cpp
    codec_hostile_test.cpp
    codec_known_bytes_test.cpp
    codec_round_trip_test.cpp
    frame_test.cpp
    writer_test.cpp
  LINK pessoa_kafka_codec pessoa_kafka_draw)

# Handlers, on a whole node in this thread.
pessoa_test(kafka CAF
  SOURCES
    alterations_test.cpp
    compatibility_doc_test.cpp
    configs_test.cpp
    errors_test.cpp
    fetch_test.cpp
    fetch_session_test.cpp
    groups_test.cpp
    leader_hints_test.cpp
    list_offsets_test.cpp
    metadata_test.cpp
    nearby_test.cpp
    operations_test.cpp
    produce_test.cpp
    producer_id_test.cpp
    read_ahead_test.cpp
    scripted_test.cpp
    server_test.cpp
    topics_test.cpp
    transactions_test.cpp
  LINK pessoa_kafka pessoa_node pessoa_sim_disk)
target_compile_definitions(test_kafka PRIVATE PESSOA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

add_test(NAME "kafka: the generator" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/generator_test.py)
set_tests_properties("kafka: the generator" PROPERTIES TIMEOUT 60)
