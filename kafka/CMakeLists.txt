# The Kafka wire protocol. The codec sees schema only; its messages are generated from definitions/ in the build.
find_package(Python3 3.14 REQUIRED COMPONENTS Interpreter)

file(GLOB definitions CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/definitions/*.txt)
set(generator generate.py generator/cpp.py generator/definition.py)
list(TRANSFORM generator PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
set(messages_dir ${CMAKE_BINARY_DIR}/generated/kafka/messages)

set(message_files ${messages_dir}/api_key.hpp ${messages_dir}/api_table.cpp ${messages_dir}/all.hpp)
set(message_headers ${messages_dir}/api_key.hpp ${messages_dir}/all.hpp)
set(message_sources ${messages_dir}/api_table.cpp)
set(draw_sources "")
foreach(definition IN LISTS definitions)
  get_filename_component(name ${definition} NAME_WE)
  list(APPEND message_files ${messages_dir}/${name}.hpp ${messages_dir}/${name}.cpp ${messages_dir}/${name}_draw.cpp)
  list(APPEND message_headers ${messages_dir}/${name}.hpp)
  list(APPEND message_sources ${messages_dir}/${name}.cpp)
  list(APPEND draw_sources ${messages_dir}/${name}_draw.cpp)
endforeach()

# One run for all of them; it leaves alone what has not changed, and Ninja then compiles nothing for it.
add_custom_command(
  OUTPUT ${message_files}
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/generate.py --out ${messages_dir} ${definitions}
  DEPENDS ${definitions} ${generator}
  COMMENT "Kafka messages from their definitions"
  VERBATIM)

pessoa_library(pessoa_kafka_codec
  SOURCES
    ${message_headers}
    ${message_sources}
    codec/advertised.cpp
    codec/frame.cpp
    codec/reader.cpp
    codec/writer.cpp
  LINK pessoa_schema)
target_include_directories(pessoa_kafka_codec PUBLIC $<BUILD_INTERFACE:${CMAKE_BINARY_DIR}/generated>)

# Random messages, for tests and fuzzing only.
pessoa_library(pessoa_kafka_draw SOURCES ${draw_sources} LINK pessoa_kafka_codec)
target_compile_options(pessoa_kafka_draw PRIVATE -Og) # as tests are: it runs for seconds, and is much code
set_target_properties(pessoa_kafka_draw PROPERTIES DISABLE_PRECOMPILE_HEADERS ON) # g++ 14 refuses those of another level
add_dependencies(pessoa_kafka_draw pessoa_kafka_codec)

# The handlers, which answer requests over the front.
pessoa_library(pessoa_kafka PLANTED
  SOURCES
    errors.cpp
    handlers/acls.cpp
    handlers/alter_configs.cpp
    handlers/alter_partition_reassignments.cpp
    handlers/api_versions.cpp
    handlers/client_quotas.cpp
    handlers/config_changes.cpp
    handlers/consumer_group_describe.cpp
    handlers/consumer_group_heartbeat.cpp
    handlers/create_partitions.cpp
    handlers/create_topics.cpp
    handlers/delete_groups.cpp
    handlers/delete_records.cpp
    handlers/delete_topics.cpp
    handlers/describe_cluster.cpp
    handlers/describe_configs.cpp
    handlers/describe_groups.cpp
    handlers/describe_log_dirs.cpp
    handlers/describe_quorum.cpp
    handlers/describe_topic_partitions.cpp
    handlers/elect_leaders.cpp
    handlers/fetch.cpp
    handlers/fetch_reads.cpp
    handlers/fetch_session.cpp
    handlers/follower_refusals.cpp
    handlers/fetched_batches.cpp
    handlers/find_coordinator.cpp
    handlers/handler.cpp
    handlers/heartbeat.cpp
    handlers/incremental_alter_configs.cpp
    handlers/init_producer_id.cpp
    handlers/join_group.cpp
    handlers/leader_hints.cpp
    handlers/leave_group.cpp
    handlers/list_config_resources.cpp
    handlers/list_groups.cpp
    handlers/list_offsets.cpp
    handlers/list_partition_reassignments.cpp
    handlers/metadata.cpp
    handlers/offset_commit.cpp
    handlers/offset_delete.cpp
    handlers/offset_fetch.cpp
    handlers/offset_for_leader_epoch.cpp
    handlers/operator_calls.cpp
    handlers/produce.cpp
    handlers/read_ahead.cpp
    handlers/sasl.cpp
    handlers/scram_credentials.cpp
    handlers/share_fetch.cpp
    handlers/share_group_offsets.cpp
    handlers/share_groups.cpp
    handlers/sliced_reply.cpp
    handlers/sync_group.cpp
    handlers/topic_settings.cpp
    handlers/transaction_admin.cpp
    handlers/transactions.cpp
    handlers/unregister_broker.cpp
    server.cpp
    service.cpp
  LINK pessoa_kafka_codec pessoa_api)
